about: RewriteRule with PT to a closed path
whole: true
requests:
  - {url: "http://app.example/login", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/login/x", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/login/admin", from: 127.1.0.9, status: 403}
  - {url: "http://app.example/secure/x", from: 127.9.9.9, status: 403}
