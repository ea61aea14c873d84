about: mod_remoteip, and access by the address that it finds
requests:
  - {url: "http://app.example/admin", from: 127.2.0.1, headers: {X-Forwarded-For: 10.1.1.1}, status: 200}
  - {url: "http://app.example/admin", from: 127.2.0.1, headers: {X-Forwarded-For: 198.51.100.7}, status: 403}
  - {url: "http://app.example/admin", from: 127.2.0.1, headers: {X-Forwarded-For: "10.1.1.1, 198.51.100.7"}, status: 403}
  - {url: "http://app.example/admin", from: 127.9.9.9, headers: {X-Forwarded-For: 10.1.1.1}, status: 403}
  - {url: "http://app.example/", from: 127.2.0.1, headers: {X-Forwarded-For: 198.51.100.7}, status: 200}
differences:
  - {of: "worker got X-Forwarded-For", report: "addresses of trusted proxies in X-Forwarded-For"}
