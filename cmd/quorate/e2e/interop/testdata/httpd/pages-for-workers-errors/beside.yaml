about: ProxyErrorOverride
whole: true
requests:
  - {url: "http://shop.example/", status: 200}
  - {url: "http://shop.example/a?status=500", status: 500}
  - {url: "http://shop.example/a?status=404", status: 404}
differences:
  - {of: "status=500: worker", report: "keeps the worker's other headers"}
