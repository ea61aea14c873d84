about: RewriteRule to https, with an exception
requests:
  - {url: "http://shop.example/cart?item=7", status: 301}
  - {url: "http://shop.example/.well-known/acme-challenge/token", status: 200}
  - {url: "http://blog.example/2024/", status: 302}
differences:
  - {of: "status: httpd \"30[12]\", quorate \"308\"", report: "use status 308"}
