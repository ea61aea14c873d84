about: several names and ports with TLS
requests:
  - {url: "https://www.shop.example/", status: 200}
  - {url: "https://api.shop.example/v1/x", status: 200}
  - {url: "https://api.shop.example/v2/x", status: 404}
  - {url: "https://www.shop.example:8443/", from: 127.9.9.9, status: 403}
  - {url: "https://www.shop.example:8443/", from: 127.1.0.9, status: 200}
