about: Proxy, Location and If for the same requests
whole: true
requests:
  - {url: "http://app.example/", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/admin", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/admin", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/hidden", from: 127.1.0.9, status: 403}
  - {url: "http://two.example/inner/x", from: 127.9.9.9, status: 403}
  - {url: "http://two.example/inner/x", from: 127.1.0.9, status: 200}
  - {url: "http://two.example/x", from: 127.9.9.9, status: 200}
