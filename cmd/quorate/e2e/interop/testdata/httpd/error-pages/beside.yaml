about: ErrorDocument as a text and as a file, different for two hosts
requests:
  - {url: "http://shop.example/nothing", status: 404}
  - {url: "http://shop.example/broken", status: 503}
  - {url: "http://other.example/", status: 503}
  - {url: "http://shop.example/missing?status=404", status: 404}
differences:
  - {of: "/errors", report: "quorate serves no files"}
