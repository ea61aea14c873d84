about: Locations inside of each other, in both orders
requests:
  - {url: "http://app.example/", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/public/a", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/public/reports/7", from: 127.1.0.9, status: 403}
  - {url: "http://app.example/public/reports/7", from: 127.2.0.9, status: 200}
  - {url: "http://turned.example/open", from: 127.9.9.9, status: 403}
