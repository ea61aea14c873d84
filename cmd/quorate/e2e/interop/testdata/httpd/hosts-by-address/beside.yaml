about: hosts by address and port
requests:
  - {url: "http://app.example:8080/", status: 200}
  - {url: "http://hidden.example:8080/", status: 200}
  - {url: "http://hidden.example:8080/admin", status: 403}
  - {url: "http://app.example:8090/", status: 404}
  - {url: "http://app.example:8090/health", status: 200}
  - {url: "http://other.example:8090/", from: 127.9.9.9, status: 403}
  - {url: "http://other.example:8080/", from: 127.9.9.9, status: 200}
