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
    # standalone.xml:12
    - address: 127.0.0.1:6666
  allowed_cidrs: [127.0.0.0/8, "::1/128"] # name the networks of the workers
traffic:
  path:
    encoded_slash: keep # Undertow sends %2F as it is
  listeners:
    # standalone.xml:5
    - address: 127.0.0.1:8080
  underscores_in_headers: true # Undertow forwards such headers
upstream:
  pool:
    max_connections: 0 # standalone.xml:12
  upgrade:
    protocols: ["*"] # Undertow tunnels every protocol
shared:
  rules:
    # standalone.xml:7
    - path_prefix: /shop
      action: route
    # standalone.xml:7
    - action: reject
  use_alias: false # standalone.xml:12: false is the default of use-alias
  affinity:
    mode: none # standalone.xml:14
