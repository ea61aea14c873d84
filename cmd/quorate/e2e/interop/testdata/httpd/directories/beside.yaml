about: DocumentRoot, Alias, Directory and FallbackResource
whole: true
requests:
  - {url: "http://app.example/", status: 200}
  - {url: "http://app.example/office", from: 127.1.0.9, status: 301}
  - {url: "http://app.example/office/", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/office/start.html", status: 403}
  - {url: "http://app.example/office/app/x", status: 200}
  - {url: "http://app.example/staff/list.txt", status: 401}
  - {url: "http://app.example/staff/list.txt", headers: {Authorization: "Basic YWxpY2U6c2VjcmV0"}, status: 200}
  - {url: "http://app.example/dump.sql", status: 403}
  - {url: "http://app.example/app/dump.sql", status: 200}
  - {url: "http://app.example/closed/users", status: 403}
  - {url: "http://app.example/robots.txt", status: 200}
  - {url: "http://app.example/ui/", status: 200}
  - {url: "http://app.example/ui/orders/7", status: 200}
  - {url: "http://app.example/missing", status: 404}
  - {url: "http://app.example/config.php", status: 200}
differences:
  - {of: config.php, report: "serves no scripts"}
  - {of: "quorate \"405\"", report: "accepts only GET and HEAD"}
