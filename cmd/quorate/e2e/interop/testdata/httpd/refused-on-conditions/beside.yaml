about: RewriteRule with F, on all kinds of conditions
whole: true
requests:
  - {url: "http://app.example/", from: 127.3.0.1, status: 403}
  - {url: "http://app.example/", from: 127.3.0.12, status: 403}
  - {url: "http://app.example/", from: 127.3.0.199, status: 403}
  - {url: "http://app.example/", from: 127.3.0.2, status: 200}
  - {url: "http://app.example/", from: 127.4.0.2, status: 403}
  - {url: "http://app.example/", from: 127.41.0.2, status: 403}
  - {url: "http://app.example/hidden/x", status: 403}
  - {url: "http://app.example/read", method: POST, body: 20, status: 403}
  - {url: "http://app.example/read", status: 200}
  - {url: "http://app.example/archive", method: DELETE, status: 403}
  - {url: "http://app.example/archive", status: 200}
  - {url: "http://app.example/secure", status: 403}
  - {url: "http://app.example/office", status: 403}
  - {url: "http://app.example/office", from: 127.1.0.9, status: 200}
  - {url: "http://inner.example/", status: 403}
  - {url: "http://inner.example/publican", status: 403}
  - {url: "http://inner.example/public/x", status: 200}
