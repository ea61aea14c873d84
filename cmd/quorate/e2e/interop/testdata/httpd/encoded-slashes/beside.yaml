about: AllowEncodedSlashes NoDecode for one host
whole: true
requests:
  - {url: "http://git.example/projects/group%2Fname/files", status: 200}
  - {url: "http://wiki.example/pages/a%2Fb", status: 404}
