about: two groups of members, a spare one and a dead one
requests:
  - {url: "http://app.example/", headers: {Cookie: "JSESSIONID=8F3A.app2"}, status: 200}
  - {url: "http://app.example/balancer-manager", status: 404}
  - {url: "http://app.example/media/cat.jpg", status: 200}
