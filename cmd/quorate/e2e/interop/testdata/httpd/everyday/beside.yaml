about: what most files have, and migrate converts whole
whole: true
requests:
  - {url: "http://shop.example/old/7?x=1", status: 301}
  - {url: "http://shop.example/shop/admin", from: 127.9.9.9, status: 403}
  - {url: "http://shop.example/shop/admin", from: 127.1.0.9, status: 200}
  - {url: "http://shop.example/shop/login?session", session: true, status: 200}
