about: LimitExcept by Order beside Require, and the other way round
whole: true
requests:
  - {url: "http://new.example/admin", from: 127.9.9.9, status: 403}
  - {url: "http://new.example/admin", from: 127.1.0.9, status: 200}
  - {url: "http://new.example/admin", method: PUT, body: 20, from: 127.1.0.9, status: 403}
  - {url: "http://new.example/a", method: PUT, body: 20, status: 403}
  - {url: "http://new.example/a", method: POST, body: 20, status: 200}
  - {url: "http://old.example/admin", from: 127.9.9.9, status: 403}
  - {url: "http://old.example/admin", from: 127.1.0.9, status: 200}
  - {url: "http://old.example/a", method: DELETE, status: 403}
  - {url: "http://api.example/", from: 127.9.9.9, status: 403}
  - {url: "http://api.example/api/x", from: 127.9.9.9, status: 200}
  - {url: "http://api.example/api/x", method: DELETE, from: 127.1.0.9, status: 403}
