about: mod_proxy_balancer with AJP and Java's sessions
requests:
  - {url: "http://shop.example/shop/login?session", session: true, status: 200}
  - {url: "http://shop.example/shop/", headers: {Cookie: "JSESSIONID=8F3A.tomcat1"}, status: 200}
  - {url: "http://shop.example/shop/", headers: {Cookie: "JSESSIONID=8F3A.tomcat2"}, status: 200}
  - {url: "http://shop.example/shop/upload", method: POST, body: 20000, status: 200}
  - {url: "http://shop.example/other", status: 404}
