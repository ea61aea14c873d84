about: certbot's redirect, which is for the names of the host alone
requests:
  - {url: "http://www.shop.example/a%20b?c=%2F", status: 301}
  - {url: "http://192.0.2.10/", status: 200}
  - {url: "https://www.shop.example/", status: 200}
