about: ProxyPass and access in one Location
requests:
  - {url: "http://app.example/a", status: 200}
  - {url: "http://app.example/api/items", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/api/items", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/api/status", from: 127.1.0.9, status: 404}
