about: Order, Allow and Deny
requests:
  - {url: "http://app.example/console", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/console", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/forum", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/forum", from: 127.9.9.8, status: 200}
  - {url: "http://app.example/backup/all.tar", status: 403}
  - {url: "http://app.example/open", from: 127.2.0.5, status: 200}
  - {url: "http://app.example/open", from: 127.2.0.6, status: 403}
  - {url: "http://app.example/open", status: 200}
