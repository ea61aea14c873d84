about: RewriteRule with F, G and P
requests:
  - {url: "http://app.example/config/db", status: 403}
  - {url: "http://app.example/config", status: 200}
  - {url: "http://app.example/admin", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/administrator", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/admin", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/gone", status: 410}
  - {url: "http://app.example/search/shoes?x=1", status: 200}
  - {url: "http://inner.example/", status: 403}
  - {url: "http://inner.example/public/a", status: 200}
  - {url: "http://inner.example/", from: 127.1.0.5, status: 200}
