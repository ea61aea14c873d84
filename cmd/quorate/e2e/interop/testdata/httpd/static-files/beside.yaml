about: ProxyPass with an exclamation mark, and files below it
whole: true
requests:
  - {url: "http://app.example/static/site.css", status: 200}
  - {url: "http://app.example/media/site.css", status: 200}
  - {url: "http://app.example/robots.txt", status: 200}
  - {url: "http://app.example/static/missing.css", status: 404}
  - {url: "http://app.example/shop", status: 200}
differences:
  - {of: "httpd \"301\", quorate \"404\"", report: "directory listings"}
  - {of: "quorate \"405\"", report: "accepts only GET and HEAD"}
