about: LocationMatch and wildcards in Location
whole: true
requests:
  - {url: "http://app.example/shop/WEB-INF/web.xml", status: 403}
  - {url: "http://app.example/shop/WEB-INF/a.css", status: 200}
  - {url: "http://app.example/ADMIN/users", status: 403}
  - {url: "http://app.example/Admin/users", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/admin/site.css", status: 200}
  - {url: "http://app.example/tenant/a/settings", status: 403}
  - {url: "http://app.example/tenant/a/settings", from: 127.2.0.9, status: 200}
  - {url: "http://app.example/tenant/a/b/settings", status: 200}
  - {url: "http://app.example/api/v1/users", status: 403}
  - {url: "http://app.example/api/v1/a.css", from: 127.2.0.9, status: 200}
  - {url: "http://app.example/api/v1/a.css", status: 403}
  - {url: "http://app.example/api/v1/public/users", status: 200}
