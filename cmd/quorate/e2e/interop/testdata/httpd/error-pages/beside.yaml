about: ErrorDocument as a text and as a file, different for two hosts
requests:
  - {url: "http://shop.example/nothing", status: 404}
  - {url: "http://shop.example/broken", status: 503}
  - {url: "http://other.example/", status: 503}
  - {url: "http://shop.example/missing?status=404", status: 404}
differences:
  - {of: "quorate \"405\"", report: "accepts only GET and HEAD"}
  - {of: "httpd \"301\", quorate \"404\"", report: "directory listings"}
