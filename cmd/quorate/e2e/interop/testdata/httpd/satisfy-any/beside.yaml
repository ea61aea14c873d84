about: Satisfy Any of a host, and sections below it
whole: true
requests:
  - {url: "http://app.example/", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/", from: 127.2.0.9, status: 200}
  - {url: "http://app.example/", from: 127.3.0.9, status: 403}
  - {url: "http://app.example/closed/x", from: 127.1.0.9, status: 403}
  - {url: "http://app.example/closed/x", from: 127.2.0.9, status: 403}
  - {url: "http://app.example/other", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/other", from: 127.2.0.9, status: 403}
  - {url: "http://app.example/other", from: 127.3.0.9, status: 200}
