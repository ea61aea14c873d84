about: ProxyPassMatch with groups
whole: true
requests:
  - {url: "http://app.example/a/b.jsp?x=1", status: 200}
  - {url: "http://app.example/shop/b.jsp.bak", status: 404}
  - {url: "http://app.example/users/17/orders?page=2", status: 200}
  - {url: "http://app.example/users/x/orders", status: 404}
  - {url: "http://app.example/v2/orders/17", status: 404}
  - {url: "http://app.example/reports/r1", status: 200}
  - {url: "http://app.example/report/7", status: 200}
  - {url: "http://app.example/cart", status: 200}
  - {url: "http://app.example/shop/a%20b", status: 200}
  - {url: "http://app.example/shopping", status: 404}
  - {url: "http://app.example/x/save.do", status: 200}
  - {url: "http://app.example/docs/a/b", status: 200}
  - {url: "http://app.example/docs/internal/b", status: 404}
  - {url: "http://app.example/fr/news/today", status: 200}
