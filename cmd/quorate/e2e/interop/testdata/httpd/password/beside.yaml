about: an area with a password stays closed
whole: true
requests:
  - {url: "http://app.example/staff", status: 401}
  - {url: "http://app.example/staff", headers: {Authorization: "Basic YWxpY2U6c2VjcmV0"}, status: 200}
  - {url: "http://app.example/either", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/either", from: 127.9.9.9, status: 401}
  - {url: "http://app.example/", status: 200}
