about: KeepAlive Off
requests:
  - {url: "http://app.example/", status: 200}
