about: several names that lead to one
requests:
  - {url: "http://www.shop.example/cart/7?x=1", status: 301}
  - {url: "http://shop.example/cart/7?x=1", status: 200}
  - {url: "http://other.example/", status: 301}
