about: Location with Require ip in front of mod_cluster
requests:
  - {url: "http://app.example/admin/users", from: 127.1.7.7, status: 200}
  - {url: "http://app.example/admin/users", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/admin;x=1/users", from: 127.9.9.9}
  - {url: "http://app.example/%61dmin/users", from: 127.9.9.9, status: 403}
  - {url: "http://app.example//admin/users", from: 127.9.9.9, status: 403}
  - {url: "http://app.example/Admin/users", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/administration", from: 127.9.9.9, status: 200}
  - {url: "http://app.example/metrics", from: 127.1.2.1, status: 200}
  - {url: "http://app.example/metrics", from: 127.3.4.5, status: 200}
  - {url: "http://app.example/metrics", from: 127.1.0.6, status: 403}
  - {url: "http://app.example/internal/x", from: 127.1.0.5, status: 403}
differences:
  - {of: "admin;x=1", known: "to Tomcat this is /admin, so quorate closes it, too"}
