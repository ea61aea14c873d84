about: Redirect and RedirectMatch of single paths
whole: true
requests:
  - {url: "http://shop.example/old-shop/cart?x=1", status: 301}
  - {url: "http://shop.example/old-shopping", status: 404}
  - {url: "http://shop.example/login", status: 303}
  - {url: "http://shop.example/summer/shoes", status: 302}
  - {url: "http://shop.example/catalogue.html", status: 301}
  - {url: "http://shop.example/fax", status: 410}
  - {url: "http://shop.example/", status: 302}
  - {url: "http://shop.example/blog/2019/05?page=2", status: 301}
  - {url: "http://shop.example/blog", status: 404}
  - {url: "http://late.example/old/a", status: 200}
  - {url: "http://late.example/older/a", status: 301}
  - {url: "http://late.example/oldest/a", status: 301}
