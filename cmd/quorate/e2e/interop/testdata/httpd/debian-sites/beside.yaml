about: Debian's folders
requests:
  - {url: "http://shop.example/", status: 200}
  - {url: "http://shop.example/.git/config", status: 200}
  - {url: "http://unknown.example/", status: 403}
