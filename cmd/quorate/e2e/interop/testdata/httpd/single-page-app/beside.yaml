about: a fallback written with mod_rewrite, and compression
whole: true
requests:
  - {url: "http://app.example/orders/7", status: 200}
  - {url: "http://app.example/main.js", status: 200}
  - {url: "http://app.example/api/a?repeat=200", headers: {Accept-Encoding: gzip}, status: 200}
  - {url: "http://app.example/api/a.zip?repeat=200", headers: {Accept-Encoding: gzip}, status: 200}
differences:
  - {of: "Content-Encoding|Vary", report: "^traffic.compression"}
  - {of: "quorate \"405\"", report: "accepts only GET and HEAD"}
  - {of: "index.html/", report: "a fallback to every missing file"}
