about: RewriteRule with the flag P, by host and by path
requests:
  - {url: "http://api.shop.example/items?x=1", status: 200}
  - {url: "http://shop.example/", status: 302}
  - {url: "http://shop.example/shop/a?b=c", status: 200}
  - {url: "http://shop.example/shop/a", method: DELETE, status: 403}
  - {url: "http://shop.example/other", status: 404}
