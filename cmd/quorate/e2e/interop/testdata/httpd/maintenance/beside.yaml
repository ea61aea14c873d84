about: a site that answers 503 on purpose
requests:
  - {url: "http://shop.example/cart", status: 503}
  - {url: "http://shop.example/cart", from: 127.1.0.5, status: 200}
  - {url: "http://api.example/v1", status: 503}
