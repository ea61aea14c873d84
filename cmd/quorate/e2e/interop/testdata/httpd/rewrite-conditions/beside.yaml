about: RewriteCond with F and P
whole: true
requests:
  - {url: "http://app.example/", headers: {User-Agent: "A Spider"}, status: 403}
  - {url: "http://app.example/", headers: {X-Client: blocked}, status: 403}
  - {url: "http://app.example/", headers: {X-Client: blocked2}, status: 200}
  - {url: "http://app.example/a.png", status: 200}
  - {url: "http://app.example/a.png", headers: {Referer: "http://app.example/x"}, status: 200}
  - {url: "http://app.example/a.png", headers: {Referer: "http://else.example/x"}, status: 403}
  - {url: "http://app.example/app/x?DEBUG=1", status: 403}
  - {url: "http://app.example/app/x?debug=1", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/pay/a", headers: {X-Forwarded-Proto: http}, status: 302}
  - {url: "http://app.example/p/7?a=1", headers: {Cookie: "beta=1"}, status: 200}
  - {url: "http://app.example/p/7?a=1", status: 200}
  - {url: "http://app.example/p/7", status: 200}
  - {url: "http://app.example/q/x?a=1", status: 200}
