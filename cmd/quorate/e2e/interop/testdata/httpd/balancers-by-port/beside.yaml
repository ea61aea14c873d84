about: two ports that lead to different balancers
requests:
  - {url: "http://lb.example:8080/reports", status: 200}
  - {url: "http://lb.example:8081/reports", status: 404}
  - {url: "http://lb.example:8081/", headers: {Cookie: "JSESSIONID=8F3A.partners2"}, status: 200}
