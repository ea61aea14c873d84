about: JkMount with wildcards, and JkEnvVar
whole: true
requests:
  - {url: "http://app.example/a/b.jsp", status: 200}
  - {url: "http://app.example/b.jsp", headers: {X-Region: us}, status: 200}
  - {url: "http://app.example/shop/b.jsp", status: 200}
  - {url: "http://app.example/shop/servlet/x", status: 200}
  - {url: "http://app.example/shop/site.css", status: 200}
  - {url: "http://app.example/shop/missing.css", status: 404}
  - {url: "http://app.example/b.html", status: 404}
differences:
  - {of: "quorate \"405\"", report: "accepts only GET and HEAD"}
  - {of: "httpd \"301\", quorate \"404\"", report: "directory listings"}
