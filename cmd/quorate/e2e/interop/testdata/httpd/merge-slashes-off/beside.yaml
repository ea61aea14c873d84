about: MergeSlashes Off
requests:
  - {url: "http://app.example/a//b", status: 200}
  - {url: "http://app.example/admin/x", status: 403}
