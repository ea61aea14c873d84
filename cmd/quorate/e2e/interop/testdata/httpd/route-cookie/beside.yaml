about: mod_proxy_balancer with a ROUTEID cookie
requests:
  - {url: "http://app.example/", session: true, status: 200}
  - {url: "http://app.example/", headers: {Cookie: "ROUTEID=.back1"}, status: 200}
  - {url: "http://app.example/", headers: {Cookie: "ROUTEID=.back2"}, status: 200}
differences:
  - {of: 'Cache-Control: httpd "", quorate "private"', known: "a shared cache must not give the affinity cookie to other users"}
