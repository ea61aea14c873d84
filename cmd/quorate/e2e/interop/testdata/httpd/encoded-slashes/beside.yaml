about: AllowEncodedSlashes NoDecode for one host
requests:
  - {url: "http://git.example/projects/group%2Fname/files", status: 200}
  - {url: "http://wiki.example/pages/a%2Fb", status: 404}
differences:
  - {of: "%2F", report: "^! AllowEncodedSlashes"}
