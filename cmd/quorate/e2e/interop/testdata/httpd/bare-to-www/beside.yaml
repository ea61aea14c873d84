about: RewriteRule from the bare name to www
requests:
  - {url: "http://shop.example/cart?x=1", status: 301}
  - {url: "http://Shop.Example/", status: 301}
  - {url: "http://www.shop.example/cart?x=1", status: 200}
