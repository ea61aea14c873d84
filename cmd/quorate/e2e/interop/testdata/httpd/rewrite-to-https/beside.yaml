about: RewriteRule to https, with an exception
requests:
  - {url: "http://shop.example/cart?item=7", status: 301}
  - {url: "http://shop.example/.well-known/acme-challenge/token", status: 200}
  - {url: "http://blog.example/2024/", status: 302}
