about: how httpd joins paths
requests:
  - {url: "http://app.example/both/a", status: 200}
  - {url: "http://app.example/both", status: 404}
  - {url: "http://app.example/none/a", status: 200}
  - {url: "http://app.example/left/a", status: 200}
  - {url: "http://app.example/page.html", status: 200}
  - {url: "http://app.example/moved/a?b=c", status: 302}
  - {url: "http://app.example/away/a", status: 302}
  - {url: "http://app.example/", status: 404}
differences:
  - {of: "/left/", report: "^! ProxyPass /left/"}
  - {of: "/away/.*Location", known: "httpd writes two slashes between the address and the rest, quorate one"}
