about: Header for one host and for single paths
requests:
  - {url: "http://app.example/account/me", status: 200}
  - {url: "http://app.example/api/items", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/api/items", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/missing?status=404", status: 404}
  - {url: "http://app.example/a?location=/b", status: 302}
  - {url: "http://plain.example/account", status: 200}
