about: server-status and balancer-manager
requests:
  - {url: "http://app.example/server-status", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/server-status", from: 127.9.9.9, status: 403}
differences:
  - {of: "server-status|balancer-manager", report: "^httpd's status pages"}
