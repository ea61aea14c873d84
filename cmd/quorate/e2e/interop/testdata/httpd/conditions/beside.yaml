about: If, IfDefine and IfVersion
requests:
  - {url: "http://app.example/secret", status: 403}
  - {url: "http://app.example/stage", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/stage", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/new", from: 127.9.9.9, status: 403}
