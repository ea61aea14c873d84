about: compression, which quorate leaves to workers
requests:
  - {url: "http://app.example/", headers: {Accept-Encoding: gzip}, status: 200}
  - {url: "http://app.example/", status: 200}
differences:
  - {of: "Content-Encoding|Vary", report: "^traffic.compression"}
