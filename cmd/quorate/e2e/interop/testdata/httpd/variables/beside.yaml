about: SetEnvIf and AJP_ variables
whole: true
requests:
  - {url: "http://app.example/api/users", status: 403}
  - {url: "http://app.example/api/users", headers: {X-Api-Key: letmein}, status: 200}
  - {url: "http://app.example/api/users", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/api/health", status: 200}
  - {url: "http://app.example/search", headers: {User-Agent: CRAWLER}, status: 403}
  - {url: "http://app.example/search", headers: {User-Agent: Spider}, status: 403}
  - {url: "http://app.example/a.json", headers: {User-Agent: Spider, X-Zone: eu, X-Tenant: red}, status: 200}
  - {url: "http://app.example/tools", headers: {X-Tool: "yes"}, status: 200}
  - {url: "http://app.example/tools", method: POST, headers: {X-Tool: "yes"}, status: 403}
