about: LimitRequestBody of one host and of one path
requests:
  - {url: "http://app.example/comment", method: POST, body: 1001, status: 200}
  - {url: "http://tomcat.example/comment", method: POST, body: 999, status: 200}
  - {url: "http://tomcat.example/comment", method: POST, body: 1001, status: 413}
  - {url: "http://tomcat.example/upload/x", method: PUT, body: 9999, status: 200}
  - {url: "http://tomcat.example/upload/x", method: PUT, body: 10001, status: 413}
differences:
  - {of: "app.example/comment", report: "ignores LimitRequestBody"}
