about: Require env
whole: true
requests:
  - {url: "http://app.example/", status: 200}
  - {url: "http://app.example/partners", status: 403}
  - {url: "http://app.example/partners", headers: {X-Partner-Key: "4711"}, status: 200}
