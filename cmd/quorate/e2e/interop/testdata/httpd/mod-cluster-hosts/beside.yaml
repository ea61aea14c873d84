about: mod_cluster with TLS and a LocationMatch that closes Tomcat's manager
requests:
  - {url: "http://portal.example/a?b=c", status: 302}
  - {url: "https://portal.example/", status: 200}
  - {url: "https://portal.example/manager/html", status: 403}
  - {url: "https://portal.example/managers", status: 403}
  - {url: "https://portal.example/jmx-console", status: 403}
