about: ProxyPass with an exclamation mark, and files below it
requests:
  - {url: "http://app.example/static/site.css", status: 200}
  - {url: "http://app.example/media/site.css", status: 200}
  - {url: "http://app.example/robots.txt", status: 200}
  - {url: "http://app.example/static/missing.css", status: 404}
  - {url: "http://app.example/shop", status: 200}
differences:
  - {of: "static|media|robots", report: "quorate serves no files"}
