about: redirects that keep or drop the query, a certificate for all hosts, and paths in other letters
requests:
  - {url: "https://shop.example/", status: 200}
  - {url: "http://shop.example/gr%C3%B6%C3%9Fe/x", status: 403}
  - {url: "http://shop.example/groups", status: 200}
  - {url: "http://shop.example/s%20p/y", status: 200}
  - {url: "http://shop.example/kept?a=b", status: 307}
  - {url: "http://shop.example/dropped?a=b", status: 301}
  - {url: "http://shop.example/below/x?a=b", status: 301}
  - {url: "http://old.example/x/y?a=b", status: 301}
