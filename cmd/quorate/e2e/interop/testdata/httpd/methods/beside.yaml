about: Limit, LimitExcept and AllowMethods
requests:
  - {url: "http://app.example/a", method: DELETE, from: 127.9.9.9, status: 403}
  - {url: "http://app.example/a", method: DELETE, from: 127.1.0.9, status: 200}
  - {url: "http://app.example/dav/a", method: PUT, body: 20, from: 127.1.0.9, status: 403}
  - {url: "http://read.example/a", method: TRACE, status: 405}
  - {url: "http://read.example/a", method: POST, body: 20, status: 405}
