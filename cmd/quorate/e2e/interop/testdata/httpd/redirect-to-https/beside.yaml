about: a host for port 80 that only redirects, beside one that does not
requests:
  - {url: "http://www.shop.example/cart?item=7", status: 301}
  - {url: "http://shop.example/cart", method: POST, body: 20, status: 301}
  - {url: "http://scanner.shop.example/upload/1", method: PUT, body: 20, status: 200}
  - {url: "https://www.shop.example/cart?item=7", status: 200}
