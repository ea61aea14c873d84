about: headers and access of the main server, which hosts inherit
requests:
  - {url: "http://shop.example/admin", from: 127.9.9.9, status: 403}
  - {url: "http://shop.example/admin", from: 127.1.0.9, status: 200}
  - {url: "http://wiki.example/admin", from: 127.9.9.9, status: 200}
