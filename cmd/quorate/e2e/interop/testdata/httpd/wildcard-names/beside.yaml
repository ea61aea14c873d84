about: ServerAlias with a star
whole: true
requests:
  - {url: "http://admin.tenants.example/", from: 127.9.9.9, status: 403}
  - {url: "http://admin.tenants.example/old/page", from: 127.1.0.5, status: 200}
  - {url: "http://blue.tenants.example/", status: 200}
  - {url: "http://a.blue.tenants.example/", status: 200}
  - {url: "http://late.tenants.example/", status: 200}
  - {url: "http://tenants.example/", status: 200}
  - {url: "http://unknown.example/", from: 127.9.9.9, status: 403}
