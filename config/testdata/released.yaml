replica:
  zone: ""
  name: ""                        # host name; unique in the cluster
  data_dir: /var/lib/quorate      # ./quorate-data when serve runs without a file
  drain_timeout: 60s              # at SIGTERM: how long requests may take to end
  restart_drain_timeout: 1h
  floating_ip_interface: auto
  floating_ip_drain_timeout: 10s
  ready_delay: auto               # at SIGTERM: not ready, still accepting; auto = 5s with traffic.ready_path, else 0s

cluster:                          # its ports open only with secret_file or tls
  address: 0.0.0.0:7300           # Raft and replica to replica, TLS 1.3
  gossip_address: 0.0.0.0:7301    # TCP and UDP
  advertise_address: ""           # what the others are told: a host alone, for both ports
  join: []                        # gossip addresses; DNS names are re-resolved
  bootstrap_expect: 1             # 1|3|5|7 replicas form the cluster
  permanent_replicas: []
  secret_file: ""                 # one secret a line: the first is used, all are accepted
  tls: {cert_file: "", key_file: "", chain_file: "", key_password_file: "", key_alias: "", ca_file: ""}    # instead of certificates derived from the secret
  raft_multiplier: 1              # 1-10, for slow networks
  snapshot_threshold: 8192
  trailing_logs: 100000

mcmp:                             # where workers register (their proxyList)
  listeners: [127.0.0.1:6666]     # address, or {address, tls}
  allowed_cidrs: auto             # auto = loopback, for loopback listeners; other listeners need a list, client_auth: require or tokens_file
  tokens_file: ""                 # one a line: first path segment of the worker's proxyURL
  max_message_bytes: 64KiB
  idle_timeout: 5m                # >= 60s
  reply_budget: 5s                # < 20s
  rate: {per_source: 100/s, burst: 400}    # over it a message waits
  advertise: {enabled: false, group: 224.0.1.105, port: 23364, interval: 10s, ttl: 10, interfaces: [], address: "", security_key_file: ""}

traffic:                          # your users
  listeners: [0.0.0.0:8080]       # address, or {address, protocols, proxy_protocol, redirect_to_https, tls}; [] = witness
  ready_path: ""                  # e.g. /.ready: readiness, answered here, for a VIP or cloud balancer
  trusted_proxies: []             # CIDRs whose X-Forwarded-* and PROXY headers are believed
  trust_client_cert_headers: false
  timeouts: {header: 20s, body: 60s, write: 60s, idle: 75s, half_closed: 0s}    # write per 1 MB of progress; idle above the 60s of balancers in front
  body_min_rate: 500B/s
  max_slow_uploads: 32
  limits: {connections: 20000, tcp_connections: 10000, connections_per_client: 0, header_bytes: 32KiB, headers: 100, request_line_bytes: 8KiB, body_bytes: 0, requests_per_connection: 0}
  http2: {max_concurrent_streams: 100, window_budget: 256MiB}
  path: {encoded_slash: reject, dot_segments: reject, merge_slashes: false}    # encoded_slash reject|keep|decode; dot_segments reject|decode
  disallowed_methods: [TRACE]
  underscores_in_headers: false
  allowed_directories: []
  compression: {min_bytes: 1KiB, media_types: auto, gzip_level: 5, max_concurrent: 1024}
  cache: {memory: auto}

upstream:                         # how workers are spoken to; auto = what the worker's CONFIG says
  connect_timeout: 3s             # or ping, if that is smaller
  response_timeout: auto          # Timeout, else 60s; between two reads
  response_timeout_default: 60s   # for workers without a Timeout
  max_request_time: 0s            # whole exchange
  pool: {max_connections: 1024, queue_timeout: auto, max_idle: auto, idle_timeout: auto}    # per worker; smax; idle_timeout auto = ttl, at most 50s for ajp, for http what the worker's Keep-Alive says - 2s, else 15s
  retry: {max: auto, budget: 0.2, with_query: true}                 # Maxattempts; share of requests that may be retries, never less than 3/s
  http: {preserve_host: true, max_response_header_bytes: 64KiB}
  http2: {max_streams: 20}
  ajp: {max_packet_bytes: 8KiB, secret_file: "", cping_after_idle: 1s}
  tls: {verify: full, ca_file: "", cert_file: "", key_file: "", chain_file: "", key_password_file: "", key_alias: "", server_name: auto, min_version: "1.2"}    # full|ca|none
  upgrade: {protocols: [websocket], idle_timeout: 0s, half_closed_timeout: 60s, connectors: {}}    # connectors: worker: http://host:port, for ajp workers
  health: {probe: auto, path: "*", host: auto, interval: 5s, timeout: auto, fails: 1, remove_after: 5m}    # probe auto|options|get|head|tcp|none
  health_headers: {}
  forwarded: {x_forwarded: true, forwarded: false}

shared:                           # the same on all replicas: held in the log. Read from the file when the cluster is formed, later by `config apply`
  voters: auto                    # 1|3|5|7; auto = bootstrap_expect
  default_balancer: mycluster
  limits: {workers: 1000, aliases_per_worker: 100, contexts_per_worker: 500}
  use_alias: auto                 # auto|true|false
  no_context_status: 404
  unavailable_status: 503
  remove_delay: 10s
  failover: deterministic         # deterministic|load_balanced
  affinity: {mode: single, delimiter: ".", cookie: auto, path_parameter: auto, sticky: auto, force: auto, remove: auto, same_site: auto, secure: auto}    # none|single|ranked
  max_attempts: auto
  wait_worker: auto
  rules: []                       # first match wins: {hosts: [], path_prefix: /x, action: route|reject|redirect, balancer: "", status: 404, to: ""}
  workers: []
  applications: []
  zones: []
  sites: []
  serve_without_site: false
  floating_ips: []
  acme: {hosts: [], email: "", accept_terms: false, directory: auto, profile: "", challenges: auto, eab_key_id: ""}

acme: {ca_file: "", eab_key_file: "", key_file: ""}

admin:                            # status, metrics, API, console
  address: 127.0.0.1:7302
  tls: {cert_file: "", key_file: "", chain_file: "", key_password_file: "", key_alias: "", client_auth: none, client_ca_file: "",
    client_ca_dir: "", client_crl_file: "", client_crl_dir: "", client_crl_allow_expired: false, client_verify_depth: auto, min_version: "1.2"}
  allowed_cidrs: auto             # as mcmp
  remote_role: admin
  tokens_file: ""                 # name, role (view|drain|admin), hash
  console: true
  manager: {enabled: true, check_nonce: true, allow_cmd: true}

archive: {max_age: 7d, max_bytes: 1GiB}
log: {level: info, format: auto, output: stderr}         # auto = text on a terminal, else json
access_log: {enabled: true, format: auto, output: stdout, fields: [], sample: 1.0}
metrics: {enabled: true, address: "", per_worker: true}

tracing: {endpoint: "", sample: 1.0, trust: trusted_proxies, service_name: quorate, attributes: {}, compression: auto, headers_file: "", ca_file: ""}
