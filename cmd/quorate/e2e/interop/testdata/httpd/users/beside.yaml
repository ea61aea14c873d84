about: Require user
whole: true
requests:
  - {url: "http://app.example/", status: 401}
  - {url: "http://app.example/", headers: {Authorization: "Basic Ym9iOnNlY3JldA=="}, status: 200}
  - {url: "http://app.example/admin", headers: {Authorization: "Basic Ym9iOnNlY3JldA=="}, status: 401}
  - {url: "http://app.example/admin", headers: {Authorization: "Basic YWxpY2U6c2VjcmV0"}, status: 200}
  - {url: "http://app.example/admin/health", status: 200}
  - {url: "http://app.example/wiki", status: 200}
  - {url: "http://app.example/wiki", method: POST, headers: {Authorization: "Basic YWxpY2U6c2VjcmV0"}, status: 401}
  - {url: "http://app.example/wiki", method: POST, headers: {Authorization: "Basic Ym9iOnNlY3JldA=="}, status: 200}
