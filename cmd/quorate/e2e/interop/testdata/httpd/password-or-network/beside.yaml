about: Satisfy
whole: true
requests:
  - {url: "http://app.example/wiki", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/wiki", from: 127.9.9.9, status: 401}
  - {url: "http://app.example/both", from: 127.1.0.9, status: 401}
  - {url: "http://app.example/both", from: 127.9.9.9, status: 403}
