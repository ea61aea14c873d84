about: ProxyPassMatch, from a mere prefix to a real pattern
whole: true
requests:
  - {url: "http://app.example/old/page?x=1", status: 200}
  - {url: "http://app.example/shop", status: 200}
  - {url: "http://app.example/cart/7", status: 200}
  - {url: "http://app.example/shopping", status: 404}
  - {url: "http://app.example/de/news", status: 200}
  - {url: "http://app.example/app/x", status: 200}
  - {url: "http://app.example/other", status: 404}
