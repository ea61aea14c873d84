# Recorded from mod_jk 1.2.48. "workers" has the worker that received each path, or - for 404.
# "manual" is not recorded: it marks the cases in which two mounts have equal precedence.
paths: [/, /shop, /shop/, /shopping, /shop/a.png, /shop/b.jsp, /shop/api/a.png, /shop/api/x, /internal/x, /internal/api/x, /maps/api/a.png, /a.jsp]
cases:
  - directives: ["JkMount /shop/* a", "JkMount /*/api/* b", "JkUnMount /*.png a", "JkUnMount /internal/* b"]
    workers: "- - a - - a b b - - b -"
  - directives: ["JkMount /internal/* a", "JkMount /*/a.* b", "JkUnMount /*.png b"]
    workers: "- - - - - - - - a a - -"
  - directives: ["JkMount /internal/api/* a", "JkMount /*.jsp a", "JkMount /shop/a.png b", "JkUnMount /sh?p/api/a* b"]
    workers: "- - - - b a - - - a - a"
  - directives: ["JkMount /internal/* a", "JkMount /shop/a.png b", "JkMount /*/a.* b", "JkUnMount /internal/* a"]
    workers: "- - - - b - b - - - b -"
  - directives: ["JkMount /* a", "JkMount /sh?p/api/a* b", "JkMount /*/a.* a", "JkUnMount /shop/api/* *", "JkUnMount /* a"]
    workers: "- - - - - - - - - - - -"
  - directives: ["JkMount /*.png b", "JkMount /shop/*.png a", "JkMount /shop* a", "JkUnMount /shop b", "JkUnMount /* *"]
    manual: true
    workers: "- - - - - - - - - - - -"
  - directives: ["JkMount /shop/* b", "JkMount /shop|/* a", "JkMount /internal/api/* b", "JkMount /shop/api/* b", "JkUnMount /shop b"]
    manual: true
    workers: "- a b - b b b b - b - -"
  - directives: ["JkMount /sh?p/api/a* a", "JkMount /*.png b", "JkMount /shop/*.png a", "JkMount /*.jsp b", "JkUnMount /internal/api/* b", "JkUnMount /shop|/* *"]
    workers: "- - - - - - - - - - b b"
  - directives: ["JkMount /shop/a.png a", "JkMount /internal/api/* b", "JkMount /shop/api/* a", "JkMount /*/api/* a", "JkUnMount /*/api/* a", "JkUnMount /*.png b"]
    workers: "- - - - a - - - - b - -"
  - directives: ["JkMount /shop b", "JkMount /shop/api/* a", "JkUnMount /shop/*.png a"]
    workers: "- b - - - - - a - - - -"
  - directives: ["JkMount /shop/a.png a", "JkMount /shop* b", "JkUnMount /*/a.* b", "JkUnMount /internal/* b"]
    workers: "- b b b a b - b - - - -"
  - directives: ["JkMount /internal/api/* a", "JkMount /shop/*.png b", "JkMount /internal/* a", "JkUnMount /*.jsp a"]
    workers: "- - - - b - b - a a - -"
  - directives: ["JkMount /*/a.* a", "JkMount /*/api/* b", "JkMount /internal/* b", "JkUnMount /*.jsp a", "JkUnMount /*/api/* *"]
    workers: "- - - - a - - - b - - -"
  - directives: ["JkMount /internal/* b", "JkMount /shop/a.png a", "JkMount /sh?p/api/a* a", "JkMount /*/api/* a", "JkUnMount /*/a.* a"]
    workers: "- - - - - - - a b a - -"
  - directives: ["JkMount /shop/a.png a", "JkMount /*/a.* a", "JkMount /shop a", "JkMount /* b", "JkUnMount /shop/a.png b"]
    workers: "b a b b a b a b b b a b"
  - directives: ["JkMount /shop a", "JkMount /shop/* b", "JkUnMount /shop/* a", "JkUnMount /shop|/* b"]
    workers: "- a - - - - - - - - - -"
  - directives: ["JkMount /shop|/* b", "JkMount /internal/api/* b", "JkMount /shop b", "JkMount /*/a.* b", "JkUnMount /shop/* b", "JkUnMount /* b"]
    workers: "- - - - - - - - - - - -"
  - directives: ["JkMount /*.jsp b", "JkMount /shop/a.png a", "JkMount /shop* b", "JkUnMount /internal/* b"]
    workers: "- b b b a b b b - - - b"
  - directives: ["JkMount /shop* b", "JkMount /* a", "JkUnMount /shop/api/* a"]
    workers: "a b b b b b b b a a a a"
  - directives: ["JkMount /shop/api/* b", "JkMount /shop/*.png a", "JkMount /internal/api/* b", "JkUnMount /shop/*.png a"]
    workers: "- - - - - - b b - b - -"
  - directives: ["JkMount /internal/api/* b", "JkMount /internal/* b", "JkMount /shop/a.png a", "JkUnMount /shop|/* a", "JkUnMount /shop* b"]
    workers: "- - - - - - - - b b - -"
  - directives: ["JkMount /*/a.* b", "JkMount /shop/* b", "JkUnMount /*.jsp *"]
    workers: "- - b - b - b b - - b -"
  - directives: ["JkMount /shop|/* a", "JkMount /* a", "JkMount /shop/*.png b", "JkUnMount /*/a.* *"]
    workers: "a a a a - a - a a a - a"
  - directives: ["JkMount /* a", "JkMount /*.jsp a", "JkMount /shop* b", "JkMount /*/api/* a", "JkUnMount /shop/* b", "JkUnMount /internal/api/* b"]
    manual: true
    workers: "a b - b - a a a a a a a"
  - directives: ["JkMount /*.png b", "JkMount /* b", "JkMount /*/api/* a", "JkMount /internal/* a", "JkUnMount /*/a.* b"]
    workers: "b b b b - b a a a a a b"
  - directives: ["JkMount /shop/a.png a", "JkMount /shop|/* b", "JkMount /*/api/* a", "JkMount /*.jsp b", "JkUnMount /sh?p/api/a* *", "JkUnMount /*/a.* b"]
    workers: "- b b - a b - a - a a b"
  - directives: ["JkMount /shop* a", "JkMount /shop/* a", "JkMount /shop/api/* a", "JkMount /* a", "JkUnMount /shop b"]
    workers: "a a a a a a a a a a a a"
  - directives: ["JkMount /shop/*.png b", "JkMount /*/a.* b", "JkMount /shop a", "JkMount /*/api/* b", "JkUnMount /*/a.* *"]
    workers: "- a - - - - - b - b - -"
  - directives: ["JkMount /sh?p/api/a* a", "JkMount /*.png b", "JkMount /shop|/* a", "JkMount /internal/* b", "JkUnMount /*.jsp a"]
    workers: "- a a - a - a a b b b -"
  - directives: ["JkMount /*/api/* b", "JkMount /shop/* a", "JkUnMount /internal/* a"]
    workers: "- - a - a a b b - b b -"
  - directives: ["JkMount /*/api/* a", "JkMount /shop b", "JkMount /internal/* b", "JkUnMount /shop/a.png a"]
    workers: "- b - - - - a a b a a -"
  - directives: ["JkMount /* a", "JkMount /internal/* a", "JkMount /internal/api/* b", "JkUnMount /*/a.* a"]
    workers: "a a a a - a - a a b - a"
  - directives: ["JkMount /shop* b", "JkMount /shop/a.png a", "JkUnMount /*.png a"]
    workers: "- b b b - b b b - - - -"
  - directives: ["JkMount /shop* b", "JkMount /shop|/* b", "JkMount /shop/api/* b", "JkMount /shop/* b", "JkUnMount /*/api/* a", "JkUnMount /shop/* b"]
    workers: "- b - b - - - - - - - -"
  - directives: ["JkMount /* b", "JkMount /sh?p/api/a* b", "JkUnMount /*.jsp b", "JkUnMount /*/api/* a"]
    workers: "b b b b b - b b b b b -"
  - directives: ["JkMount /sh?p/api/a* b", "JkMount /*/api/* a", "JkUnMount /shop* *", "JkUnMount /shop/a.png *"]
    workers: "- - - - - - - - - a a -"
  - directives: ["JkMount /*.png a", "JkMount /internal/api/* a", "JkMount /*/api/* b", "JkMount /shop a", "JkUnMount /*/api/* a"]
    workers: "- a - - a - b b - - b -"
  - directives: ["JkMount /shop/* a", "JkMount /shop/a.png b", "JkMount /*.png a", "JkUnMount /shop b", "JkUnMount /* a"]
    workers: "- - - - b - - - - - - -"
  - directives: ["JkMount /shop/a.png b", "JkMount /*/a.* a", "JkMount /internal/* b", "JkUnMount /shop/*.png *"]
    workers: "- - - - - - - - b b a -"
  - directives: ["JkMount /shop/a.png a", "JkMount /internal/* a", "JkMount /shop/* a", "JkMount /shop* b", "JkUnMount /shop *"]
    workers: "- - a b a a a a a a - -"
  - directives: ["JkMount /shop/api/* a", "JkMount /shop/* a", "JkUnMount /shop/a.png b", "JkUnMount /sh?p/api/a* b"]
    workers: "- - a - a a a a - - - -"
  - directives: ["JkMount /*/a.* a", "JkMount /sh?p/api/a* b", "JkMount /shop|/* a", "JkUnMount /shop|/* a"]
    workers: "- - - - - - b - - - a -"
  - directives: ["JkMount /*/a.* b", "JkMount /sh?p/api/a* b", "JkUnMount /shop/api/* *"]
    workers: "- - - - b - - - - - b -"
  - directives: ["JkMount /shop a", "JkMount /shop|/* b", "JkMount /shop* a", "JkMount /*/a.* a", "JkUnMount /*.jsp a", "JkUnMount /shop/*.png a"]
    manual: true
    workers: "- a b a b b b b - - a -"
  - directives: ["JkMount /*/a.* a", "JkMount /internal/api/* b", "JkMount /shop* b", "JkMount /shop b", "JkUnMount /*/a.* b", "JkUnMount /shop/*.png a"]
    workers: "- b b b - b - b - b a -"
  - directives: ["JkMount /*/a.* b", "JkMount /*/api/* b", "JkMount /shop|/* a", "JkUnMount /internal/* a", "JkUnMount /* b"]
    workers: "- a a - a a - - - - - -"
  - directives: ["JkMount /shop|/* b", "JkMount /internal/* b", "JkMount /sh?p/api/a* b", "JkMount /shop/a.png b", "JkUnMount /internal/* a"]
    workers: "- b b - b b b b b b - -"
  - directives: ["JkMount /*.png a", "JkMount /* b", "JkUnMount /sh?p/api/a* a", "JkUnMount /internal/api/* a"]
    workers: "b b b b a b - b b b a b"
  - directives: ["JkMount /*.png a", "JkMount /internal/api/* b", "JkMount /sh?p/api/a* b", "JkUnMount /internal/api/* a", "JkUnMount /shop* a"]
    workers: "- - - - - - b - - b a -"
  - directives: ["JkMount /internal/api/* a", "JkMount /*/api/* b", "JkMount /shop|/* b", "JkMount /shop/*.png b", "JkUnMount /shop|/* b", "JkUnMount /shop/api/* *"]
    workers: "- - - - - - - - - a b -"
  - directives: ["JkMount /*/a.* b", "JkMount /shop/* a", "JkUnMount /shop b"]
    workers: "- - a - a a a a - - b -"
  - directives: ["JkMount /internal/* a", "JkMount /shop/api/* b", "JkUnMount /shop/api/* b", "JkUnMount /internal/api/* b"]
    workers: "- - - - - - - - a a - -"
  - directives: ["JkMount /*/a.* a", "JkMount /shop|/* a", "JkMount /shop/*.png b", "JkMount /shop/api/* a", "JkUnMount /shop/api/* a", "JkUnMount /shop/* *"]
    workers: "- a - - - - - - - - a -"
  - directives: ["JkMount /internal/api/* a", "JkMount /shop/api/* b", "JkMount /shop/* b", "JkMount /*.png b", "JkUnMount /sh?p/api/a* b"]
    workers: "- - b - b b - b - a b -"
  - directives: ["JkMount /shop|/* a", "JkMount /internal/* a", "JkMount /*.png b", "JkUnMount /sh?p/api/a* b", "JkUnMount /shop/* b"]
    workers: "- a a - a a a a a a b -"
  - directives: ["JkMount /*.jsp a", "JkMount /shop/api/* a", "JkUnMount /internal/* a", "JkUnMount /* *"]
    workers: "- - - - - - - - - - - -"
  - directives: ["JkMount /*/a.* a", "JkMount /shop a", "JkUnMount /shop|/* a", "JkUnMount /shop/*.png b"]
    workers: "- - - - - - - - - - a -"
  - directives: ["JkMount /internal/* b", "JkMount /shop/a.png a", "JkMount /shop b", "JkUnMount /*.jsp a", "JkUnMount /*/a.* a"]
    workers: "- b - - - - - - b b - -"
  - directives: ["JkMount /sh?p/api/a* a", "JkMount /*.jsp a", "JkMount /shop* a", "JkMount /shop a", "JkUnMount /internal/api/* a", "JkUnMount /shop/a.png a"]
    workers: "- a a a - a a a - - - a"
  - directives: ["JkMount /*/api/* b", "JkMount /internal/* b", "JkMount /shop/a.png b", "JkMount /shop a", "JkUnMount /*.png b"]
    workers: "- a - - - - - b b b - -"
  - directives: ["JkMount /shop b", "JkMount /shop/*.png b", "JkMount /*.jsp a", "JkUnMount /*.jsp *", "JkUnMount /shop* a"]
    workers: "- b - - b - b - - - - -"
  - directives: ["JkMount /internal/api/* a", "JkMount /internal/* b", "JkMount /shop/api/* b", "JkUnMount /shop/api/* b", "JkUnMount /shop|/* *"]
    workers: "- - - - - - - - b a - -"
  - directives: ["JkMount /shop/*.png a", "JkMount /shop* b", "JkMount /*/api/* b", "JkMount /sh?p/api/a* b", "JkUnMount /*/a.* *", "JkUnMount /internal/* a"]
    workers: "- b b b - b - b - b - -"
  - directives: ["JkMount /shop/api/* b", "JkMount /shop* a", "JkMount /internal/api/* b", "JkUnMount /internal/api/* b"]
    workers: "- a a a a a b b - - - -"
  - directives: ["JkMount /*/a.* a", "JkMount /shop|/* a", "JkMount /shop/a.png b", "JkUnMount /shop/a.png b", "JkUnMount /shop/api/* *"]
    workers: "- a a - - a - - - - a -"
  - directives: ["JkMount /shop|/* b", "JkMount /*.png a", "JkMount /shop b", "JkUnMount /shop *"]
    workers: "- - b - b b b b - - a -"
  - directives: ["JkMount /shop/api/* b", "JkMount /internal/* a", "JkUnMount /shop/* b", "JkUnMount /internal/api/* a"]
    workers: "- - - - - - - - a - - -"
  - directives: ["JkMount /shop/*.png a", "JkMount /shop/api/* a", "JkUnMount /internal/api/* b", "JkUnMount /shop/api/* *"]
    workers: "- - - - a - - - - - - -"
  - directives: ["JkMount /shop* a", "JkMount /shop/*.png b", "JkMount /sh?p/api/a* b", "JkUnMount /shop/* *"]
    workers: "- a - a - - - - - - - -"
  - directives: ["JkMount /*/api/* a", "JkMount /*.png a", "JkMount /shop/*.png b", "JkMount /shop/a.png b", "JkUnMount /internal/* a", "JkUnMount /shop/api/* b"]
    workers: "- - - - b - a a - - a -"
  - directives: ["JkMount /*.jsp b", "JkMount /shop|/* a", "JkMount /*.png b", "JkMount /shop a", "JkUnMount /*/a.* *"]
    workers: "- a a - - a - a - - - b"
  - directives: ["JkMount /*/api/* a", "JkMount /*.jsp b", "JkMount /shop/a.png a", "JkUnMount /internal/api/* a"]
    workers: "- - - - a b a a - - a b"
  - directives: ["JkMount /*.png b", "JkMount /internal/* b", "JkMount /shop/api/* a", "JkMount /shop|/* a", "JkUnMount /sh?p/api/a* b"]
    workers: "- a a - a a a a b b b -"
  - directives: ["JkMount /shop a", "JkMount /shop/a.png a", "JkMount /*.jsp a", "JkUnMount /shop/* a", "JkUnMount /sh?p/api/a* b"]
    workers: "- a - - - - - - - - - a"
  - directives: ["JkMount /*.png a", "JkMount /shop/* a", "JkMount /shop|/* a", "JkUnMount /internal/api/* a"]
    workers: "- a a - a a a a - - a -"
  - directives: ["JkMount /shop/api/* b", "JkMount /shop/*.png b", "JkMount /sh?p/api/a* b", "JkUnMount /internal/* a"]
    workers: "- - - - b - b b - - - -"
  - directives: ["JkMount /shop* a", "JkMount /*.jsp b", "JkUnMount /*.jsp a", "JkUnMount /shop/a.png a"]
    manual: true
    workers: "- a a a - - a a - - - b"
  - directives: ["JkMount /*/a.* b", "JkMount /shop b", "JkUnMount /*.png b"]
    workers: "- b - - - - - - - - - -"
  - directives: ["JkMount /*.png a", "JkMount /internal/* a", "JkMount /shop/* a", "JkUnMount /shop/a.png a"]
    workers: "- - a - - a a a a a a -"
  - directives: ["JkMount /*/api/* b", "JkMount /*.jsp a", "JkMount /internal/* b", "JkUnMount /sh?p/api/a* a"]
    workers: "- - - - - a b b b b b a"
  - directives: ["JkMount /* a", "JkMount /*.jsp a", "JkUnMount /shop a", "JkUnMount /shop|/* b"]
    workers: "a - a a a a a a a a a a"
  - directives: ["JkMount /*/a.* a", "JkMount /shop a", "JkMount /* a", "JkMount /shop/a.png b", "JkUnMount /*.jsp a"]
    workers: "a a a a b - a a a a a -"
  - directives: ["JkMount /* a", "JkMount /*.png b", "JkUnMount /internal/api/* b"]
    workers: "a a a a b a b a a a b a"
  - directives: ["JkMount /*/api/* b", "JkMount /internal/api/* a", "JkMount /shop a", "JkUnMount /internal/* *"]
    workers: "- a - - - - b b - - b -"
  - directives: ["JkMount /*/api/* a", "JkMount /*.jsp b", "JkUnMount /shop/*.png *", "JkUnMount /shop* b"]
    workers: "- - - - - - - a - a a b"
  - directives: ["JkMount /shop/* a", "JkMount /shop/api/* b", "JkMount /shop a", "JkMount /*/a.* a", "JkUnMount /* a"]
    workers: "- - - - - - b b - - - -"
  - directives: ["JkMount /*/a.* a", "JkMount /* b", "JkMount /sh?p/api/a* b", "JkUnMount /*/api/* a"]
    workers: "b b b b a b b b b b - b"
  - directives: ["JkMount /shop/*.png b", "JkMount /* a", "JkUnMount /shop/a.png b", "JkUnMount /shop/api/* a"]
    workers: "a a a a - a b - a a a a"
  - directives: ["JkMount /shop/*.png b", "JkMount /shop a", "JkMount /shop/* b", "JkMount /*/a.* a", "JkUnMount /* b", "JkUnMount /shop/api/* b"]
    workers: "- a - - - - - - - - a -"
  - directives: ["JkMount /shop|/* a", "JkMount /shop b", "JkMount /shop/a.png a", "JkMount /*.jsp b", "JkUnMount /shop/*.png *"]
    manual: true
    workers: "- a a - - a - a - - - b"
  - directives: ["JkMount /*/api/* b", "JkMount /sh?p/api/a* b", "JkUnMount /shop|/* b"]
    workers: "- - - - - - - - - b b -"
  - directives: ["JkMount /shop/*.png a", "JkMount /shop/api/* b", "JkMount /internal/* a", "JkMount /*/a.* a", "JkUnMount /*.jsp b", "JkUnMount /shop/*.png a"]
    workers: "- - - - - - b b a a a -"
  - directives: ["JkMount /*/api/* a", "JkMount /shop|/* a", "JkMount /internal/* b", "JkUnMount /*.jsp b", "JkUnMount /shop b"]
    workers: "- a a - a a a a b a a -"
  - directives: ["JkMount /*/api/* a", "JkMount /shop/api/* a", "JkMount /*/a.* a", "JkUnMount /sh?p/api/a* b", "JkUnMount /shop/api/* b"]
    workers: "- - - - a - a a - a a -"
  - directives: ["JkMount /shop/* b", "JkMount /*.png b", "JkMount /shop b", "JkMount /*/a.* a", "JkUnMount /shop|/* a"]
    workers: "- b b - b b b b - - a -"
  - directives: ["JkMount /*.png b", "JkMount /internal/* b", "JkMount /shop b", "JkMount /shop* b", "JkUnMount /*.png b", "JkUnMount /internal/* *"]
    workers: "- b b b - b - b - - - -"
  - directives: ["JkMount /shop|/* a", "JkMount /* a", "JkMount /sh?p/api/a* a", "JkMount /shop a", "JkUnMount /shop/api/* a", "JkUnMount /internal/* a"]
    workers: "a a a a a a - - - - a a"
  - directives: ["JkMount /internal/api/* a", "JkMount /shop b", "JkMount /shop/api/* a", "JkMount /shop/* a", "JkUnMount /shop/a.png a"]
    workers: "- b a - - a a a - a - -"
  - directives: ["JkMount /*/a.* a", "JkMount /shop|/* b", "JkMount /shop/*.png b", "JkMount /*.jsp b", "JkUnMount /sh?p/api/a* a"]
    workers: "- b b - b b b b - - a b"
  - directives: ["JkMount /*.png b", "JkMount /*/a.* b", "JkMount /shop* a", "JkMount /*.jsp b", "JkUnMount /*/a.* b"]
    manual: true
    workers: "- a a a - a - a - - - b"
