about: LocationMatch and Location with a tilde
requests:
  - {url: "http://app.example/manager/html", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/manager", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/managers", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/status", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/status", from: 127.2.0.9, status: 200}
  - {url: "http://app.example/status/x", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/console", status: 403}
