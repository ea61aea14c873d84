about: JkMount for all hosts, JkUnMount and the status page
requests:
  - {url: "http://app.example/a/b?c=d", status: 200}
  - {url: "http://app.example/static/site.css", status: 404}
  - {url: "http://app.example/reports", status: 200}
  - {url: "http://app.example/reports/7", status: 200}
  - {url: "http://app.example/jk-status", from: 127.9.9.9, status: 403}
  - {url: "http://closed.example/reports/7", status: 403}
differences:
  - {of: "/jk-status", report: "status pages"}
