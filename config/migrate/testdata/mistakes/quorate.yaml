# Made by "quorate migrate". Keys that are not here have their defaults: "quorate config print".
#
# With one replica this is complete. For three, the same file on each, without addresses and
# log files that only this machine has, and:
#
# cluster:
#   bootstrap_expect: 3
#   join: [lb1:7301, lb2:7301, lb3:7301]
#   secret_file: /etc/quorate/secret    # quorate secret --out FILE, the same on each

mcmp:
  listeners:
    # httpd.conf:3
    - address: ":6666"
  allowed_cidrs: [0.0.0.0/0, "::/0"] # httpd let everybody in: name the networks of the workers
traffic:
  listeners:
    # httpd.conf:3
    - address: ":80"
  path:
    merge_slashes: true # on is httpd's default for MergeSlashes
    dot_segments: decode # httpd resolves /../
  underscores_in_headers: true # httpd passes such headers on
upstream:
  http:
    preserve_host: false # off is httpd's default for ProxyPreserveHost
  tls:
    verify: none # none is httpd's default for SSLProxyVerify
  upgrade:
    protocols: [] # httpd did not tunnel without EnableWsTunnel
shared:
  rules:
    # httpd.conf:27
    - path_prefix: "/a*"
      allow_clients: [none]
    # httpd.conf:25
    - hosts: [x]
      response_headers:
        set:
          X-Y: "z"
  use_alias: false # off is httpd's default for UseAlias
