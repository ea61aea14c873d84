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
    # standalone-load-balancer.xml:29
    - address: 192.0.2.20:8190
  advertise:
    enabled: true # standalone-load-balancer.xml:29
    interval: 5s # standalone-load-balancer.xml:29
    security_key_file: /etc/quorate/advertise-key # standalone-load-balancer.xml:29
  allowed_cidrs: [10.0.0.0/8, 127.0.0.1/32] # standalone-load-balancer.xml:29
traffic:
  limits:
    header_bytes: 64KiB # standalone-load-balancer.xml:11
    headers: 150 # standalone-load-balancer.xml:11
    body_bytes: 10485760 # standalone-load-balancer.xml:11
    connections: 10000 # standalone-load-balancer.xml:11
  timeouts:
    idle: 60s # standalone-load-balancer.xml:11
    body: 90s # standalone-load-balancer.xml:11
    write: 90s # standalone-load-balancer.xml:11
    header: 15s # standalone-load-balancer.xml:11
  disallowed_methods: [TRACE, CONNECT] # standalone-load-balancer.xml:11
  path:
    encoded_slash: keep # Undertow sends %2F as it is
  listeners:
    # standalone-load-balancer.xml:11
    - address: ":8180"
      protocols: [http/1.1, h2]
  underscores_in_headers: true # Undertow forwards such headers
upstream:
  health:
    interval: 10s # standalone-load-balancer.xml:29
    remove_after: 60s # standalone-load-balancer.xml:29
  retry:
    max: 3 # standalone-load-balancer.xml:29
  pool:
    max_connections: 320 # standalone-load-balancer.xml:29
    max_idle: 160 # standalone-load-balancer.xml:29
    idle_timeout: 60s # standalone-load-balancer.xml:29
  ajp:
    max_packet_bytes: 16KiB # standalone-load-balancer.xml:29
  upgrade:
    protocols: ["*"] # Undertow tunnels every protocol
shared:
  use_alias: true # standalone-load-balancer.xml:29
  affinity:
    mode: ranked # standalone-load-balancer.xml:37
    delimiter: ":" # standalone-load-balancer.xml:37
