about: ProxyPreserveHost, different for two hosts
requests:
  - {url: "http://wiki.example/a?location=/b", status: 302}
  - {url: "http://files.example/a?location=/b", status: 302}
