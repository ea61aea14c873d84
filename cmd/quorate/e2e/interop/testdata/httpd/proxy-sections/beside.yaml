about: Proxy sections with and without access rules
requests:
  - {url: "http://app.example/", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/staff", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/staff", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/reports", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/reports", from: 127.2.0.9, status: 200}
