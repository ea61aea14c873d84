about: a first host that refuses everybody
requests:
  - {url: "http://192.0.2.10/", status: 403}
  - {url: "http://unknown.example/app/login", method: POST, body: 20, status: 403}
  - {url: "http://app.example/", status: 200}
  - {url: "http://app/", status: 200}
