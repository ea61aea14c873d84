# Release 0.4.0 wrote the archive in this directory while it applied this file. Never regenerate it.
# Every secret contains "hush".
shared:
  rules:
    - {path: /a, action: redirect, to: "https://sso.example/?a=1&token=$hush#access_token=hush"}
    - {path: /b, action: reject, when: [{field: query, equals: "a=1&token=hush"}]}
    - {path: /c, rewrite_path: "/c/${id}", when: [{field: query, regex: 'token=hush&id=(?P<id>\d+)'}]}
    - {path: /d, auth: {type: forward, url: "http://127.0.0.1:9/?key=hush&auth=1", sign_in_url: "https://sso.example/?key=hush&auth_return=$url"}}
    - {path: /e, rewrite_query: "key=hush&auth=1&auth_host=$host", when: [{header: X-Key, equals: hush}, {cookie: bypass, equals: "1"}]}
    - path: /f
      ajp_attributes: {app.token: hush, app.authority: $host}
      request_headers:
        set: {Authorization: hush, X-Forwarded-Authority: $host}
        add: {X-Cache-Bypass: "1"}
        edit: [{name: Cookie, regex: "OLD=(.*)", replacement: "NEW=$1"}]
  applications:
    - {context: /app, health_check: {path: "/app/health?token=hush", headers: {X-Key: $hush, X-Bypass: "1"}}}
