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
    # standalone.xml:11
    - address: ":8090"
  allowed_cidrs: [0.0.0.0/0, "::/0"] # WildFly let everybody in: name the networks of the workers
traffic:
  path:
    encoded_slash: keep # Undertow sends %2F as it is
  listeners:
    # standalone.xml:6
    - address: ":8080"
  underscores_in_headers: true # Undertow forwards such headers
upstream:
  upgrade:
    protocols: ["*"] # Undertow tunnels every protocol
shared:
  use_alias: false # standalone.xml:11: false is the default of use-alias
