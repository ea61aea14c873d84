about: ProxyPass with another path behind it, and what leads back
whole: true
requests:
  - {url: "http://app.example/legacy/a/b?x=1", status: 200}
  - {url: "http://app.example/legacy", status: 200}
  - {url: "http://app.example/legacy/a?location=/b/c", status: 302}
  - {url: "http://app.example/legacy/a?cookie=lang=de%3B%20Path=/", status: 200}
  - {url: "http://app.example/docs/a?location=/manual/v2/b", status: 302}
  - {url: "http://app.example/docs/a?location=/elsewhere", status: 302}
  - {url: "http://app.example/docs?cookie=lang=de%3B%20Path=/manual/v2", status: 200}
  - {url: "http://app.example/a/b", status: 200}
