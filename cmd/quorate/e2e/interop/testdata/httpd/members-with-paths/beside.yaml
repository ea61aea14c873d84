about: BalancerMember with a path, and one that is out of service
requests:
  - {url: "http://app.example/cart?x=1", status: 200}
  - {url: "http://app.example/cart", headers: {Cookie: "JSESSIONID=8F3A.app2"}, status: 200}
  - {url: "http://api.example/v1/a", status: 200}
  - {url: "http://api.example/v2/a", status: 404}
