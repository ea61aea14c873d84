about: ProxyPass to fixed backends without BalancerMember
requests:
  - {url: "http://app.example/api/v2/users", status: 200}
  - {url: "http://app.example/api/v1/users", status: 200}
  - {url: "http://app.example/api/x?location=/api/y", status: 302}
  - {url: "http://app.example/x?location=http://127.0.0.1:@web1@/y", status: 302}
  - {url: "http://app.example/x?location=http://other.example/y", status: 302}
