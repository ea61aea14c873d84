about: RewriteRule with PT
whole: true
requests:
  - {url: "http://app.example/", status: 200}
  - {url: "http://app.example/p/7?x=1", status: 200}
  - {url: "http://app.example/staff/users", status: 403}
  - {url: "http://app.example/staff/users", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/old/a/b?c=1", status: 200}
  - {url: "http://app.example/rest/v1/a", status: 404}
