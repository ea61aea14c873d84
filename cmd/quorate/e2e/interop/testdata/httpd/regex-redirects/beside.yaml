about: RedirectMatch, RewriteRule with R, and host patterns
whole: true
requests:
  - {url: "http://app.example/blog/2019/hello.html?a=1", status: 301}
  - {url: "http://app.example/a/b.pdf?v=2", status: 302}
  - {url: "http://www.shop.example/a/b?c=1", status: 301}
  - {url: "http://red.tenants.example/a/b?c=1", status: 302}
  - {url: "http://app.example/item.do?x=1&id=42", status: 301}
  - {url: "http://app.example/item.do?id=x", status: 404}
  - {url: "http://app.example/find/shoes?page=2", status: 302}
  - {url: "http://app.example/find/shoes", status: 302}
  - {url: "http://app.example/account/orders?a=1", status: 302}
  - {url: "http://app.example/account/orders", headers: {Cookie: "session=1"}, status: 404}
  - {url: "http://other.example/a.pdf", status: 200}
