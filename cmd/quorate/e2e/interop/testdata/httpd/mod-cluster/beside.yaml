about: mod_cluster without virtual hosts for users
ajp: true
requests:
  - {url: "http://lb.example/shop/login?session", session: true, status: 200}
  - {url: "http://lb.example/shop", headers: {Cookie: "JSESSIONID=8F3A.mycluster2"}, status: 200}
  - {url: "http://lb.example/console", status: 403}
