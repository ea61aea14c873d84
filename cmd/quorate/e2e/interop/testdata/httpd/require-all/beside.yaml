about: RequireAll, RequireAny and their neighbours
requests:
  - {url: "http://app.example/office", from: 127.1.0.5, status: 200}
  - {url: "http://app.example/office", from: 127.1.9.5, status: 403}
  - {url: "http://app.example/office", from: 127.2.0.5, status: 403}
  - {url: "http://app.example/either", from: 127.2.0.5, status: 200}
  - {url: "http://app.example/either", from: 127.3.0.5, status: 403}
  - {url: "http://app.example/most", status: 200}
  - {url: "http://app.example/most", from: 127.8.0.9, status: 403}
  - {url: "http://app.example/posts", from: 127.1.0.5, status: 200}
  - {url: "http://app.example/posts", from: 127.2.0.5, status: 403}
  - {url: "http://app.example/posts", method: POST, body: 20, from: 127.1.0.5, status: 403}
