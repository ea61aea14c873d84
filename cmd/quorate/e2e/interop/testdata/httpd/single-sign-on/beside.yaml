about: headers with underscores
requests:
  - {url: "http://portal.example/", headers: {SM_USER: alice, SM_GROUPS: "staff,admins"}, status: 200}
  - {url: "http://portal.example/hr", from: 127.1.0.9, headers: {SM_USER: alice}, status: 200}
