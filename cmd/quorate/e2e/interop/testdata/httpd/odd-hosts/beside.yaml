about: one host for two ports, a name twice, and a host without a name
requests:
  - {url: "http://www.shop.example/", status: 200}
  - {url: "http://shop.test:8080/", status: 200}
  - {url: "http://admin.shop.example/", from: 127.9.9.9, status: 200}
  - {url: "http://admin.shop.example:8080/", from: 127.9.9.9, status: 403}
  - {url: "http://north.branches.example/", status: 200}
  - {url: "http://north.branches.example:8080/", status: 200}
