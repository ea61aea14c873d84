about: SSLVerifyClient for one of two names, and paths that need https
requests:
  - {url: "http://www.shop.example/", status: 200}
  - {url: "http://www.shop.example/login", status: 403}
  - {url: "http://www.shop.example/account", status: 403}
  - {url: "https://www.shop.example/login", status: 200}
  - {url: "https://partner.shop.example/", certificate: true, status: 200}
  - {url: "https://partner.shop.example/"}
  - {url: "https://partner.shop.example/info"}
