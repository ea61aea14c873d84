about: ProxyPass to https
requests:
  - {url: "http://app.example/a?b=c", status: 200}
  - {url: "http://app.example/a", method: POST, body: 20000, status: 200}
