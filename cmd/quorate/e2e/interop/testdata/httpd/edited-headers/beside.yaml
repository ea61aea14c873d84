about: Header edit and its neighbours
requests:
  - {url: "http://app.example/a?cookie=lang=de", status: 200}
  - {url: "http://app.example/a?location=/b", status: 302}
differences:
  - {of: "X-Robots-Tag", report: "^! Header setifempty"}
