about: RequestHeader in its usual forms
requests:
  - {url: "http://app.example/", from: 127.9.9.9, headers: {X-Debug: "1", Proxy: "http://evil.example/", X-Real-IP: 10.0.0.1}, status: 200}
  - {url: "http://app.example/reports/7", headers: {X-Role: admin}, status: 200}
  - {url: "http://app.example/", headers: {X-Role: admin, X-Via: cdn}, status: 200}
