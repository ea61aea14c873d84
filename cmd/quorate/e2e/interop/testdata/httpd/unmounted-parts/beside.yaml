about: uriworkermap.properties
requests:
  - {url: "http://app.example/app/a", status: 200}
  - {url: "http://app.example/app", status: 200}
  - {url: "http://app.example/app/images/a.png", status: 404}
  - {url: "http://app.example/app/internal", status: 403}
  - {url: "http://app.example/docs/a", status: 200}
  - {url: "http://app.example/other", status: 404}
