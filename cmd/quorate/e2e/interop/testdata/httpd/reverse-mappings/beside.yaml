about: ProxyPassReverse and Header edit
whole: true
requests:
  - {url: "http://app.example/?location=http://sso.internal:8080/auth/login", status: 302}
  - {url: "http://app.example/r/a/1?location=/rest/done", status: 302}
  - {url: "http://app.example/?cookie=a=1%3B%20Domain=app.internal%3B%20Path=/inner/x", status: 200}
  - {url: "http://app.example/?cookie=old_id=1%3B%20Domain=else.example", status: 200}
