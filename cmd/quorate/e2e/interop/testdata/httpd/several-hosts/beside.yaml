about: several sites on one port, each with a backend and rules of its own
requests:
  - {url: "http://shop.example/admin", status: 404}
  - {url: "http://api.shop.example/admin", status: 200}
  - {url: "http://192.0.2.10/admin", status: 404}
  - {url: "http://SHOP.example/", status: 200}
  - {url: "http://intranet.shop.example/", from: 127.9.9.9, status: 403}
  - {url: "http://intranet.shop.example/", from: 127.1.0.9, status: 200}
