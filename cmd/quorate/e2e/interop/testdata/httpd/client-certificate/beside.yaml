about: SSLVerifyClient for one Location
requests:
  - {url: "https://shop.example/", status: 200}
  - {url: "https://shop.example/partners/orders", status: 403}
  - {url: "https://shop.example/partners/orders", certificate: true, status: 200}
  - {url: "https://shop.example/partners/orders", method: POST, body: 20, certificate: true, status: 200}
