replica: {name: bench, data_dir: {{.Dir}}/data, ready_delay: 0s{{if .Zoned}}, zone: dc1{{end}}}
mcmp:
  listeners: [127.0.0.1:{{.PortMCMP}}]
  rate: {per_source: 10000/s, burst: 10000}
traffic:
  listeners:
    - address: 127.0.0.1:{{.Port}}
{{- if .TCP}}
      balancer: tcp
{{- end}}
    - address: 127.0.0.1:{{.PortTLS}}
      tls: {cert_file: {{.Cert}}, key_file: {{.Key}}}
  timeouts: {idle: 400s}
{{- if .Static}}
  allowed_directories: [{{.Dir}}/www]
shared: {rules: [{path_prefix: /static, action: files, root: {{.Dir}}/www{{if .Siblings}}, precompressed: true{{end}} }]}
{{- else if .TCP}}
shared:
  workers:
{{- range (index .Groups 0).Workers}}
    - {name: {{.Name}}, url: "tcp://{{.Address}}", balancer: tcp}
{{- end}}
{{- else if .Gzip}}
  compression: {gzip_level: 5}
shared: {rules: [{compress: true}]}
{{- else if .Cache}}
shared: {rules: [{cache: true, compress: {{.CompressedCache}} }]}
{{- else if .PlainVisit}}
shared: {rules: [{compress: false}]}
{{- else if .Limited}}
shared: {applications: [{context: /app, concurrency: {per_worker: 1000, total: 2000}}]}
{{- else if .Zoned}}
shared: {zones: [{name: dc1, networks: [127.0.0.0/8]}, {name: dc2}]}
{{- else if .ManySites}}
shared:
  default_balancer: unused
  sites:
    - {hosts: [localhost], balancer: mycluster}
{{- range 999}}
    - {hosts: [site{{.}}.example, www.site{{.}}.example], balancer: {{if lt . 19}}mycluster{{else}}team{{.}}{{end}} }
{{- end}}
{{- end}}
{{- if .Packet}}
upstream: {ajp: {max_packet_bytes: {{.Packet}}}}
{{- else if .WorkerTLS}}
upstream: {tls: {ca_file: {{.Cert}}}}
{{- else if .Idle}}
upstream: {response_timeout: 400s, pool: {max_connections: 0}}
{{- end}}
admin: {address: 127.0.0.1:{{.PortAdmin}}}
log: {level: info, format: json, output: stderr}
metrics: {enabled: true}
access_log: {enabled: true, output: {{.Dir}}/access.log}
{{- if .Hosts}}
shared:
  rules:
{{- range .Hosts}}
    - {hosts: [{{.}}], path_prefix: /shop/admin, allow_clients: [10.0.0.0/8]}
    - {hosts: [{{.}}], path_prefix: /shop, allow_clients: [127.0.0.0/8, 192.168.0.0/16]}
    - {hosts: [{{.}}], path_prefix: /old, action: redirect, status: 301, to: /shop, keep_path: true}
    - {hosts: [{{.}}], path_prefix: /shop, replace_prefix: /app}
    - hosts: [{{.}}]
      request_headers: {set: {X-Tenant: {{.}}}, remove: [X-Debug]}
      response_headers: {set: {Strict-Transport-Security: max-age=31536000, X-Frame-Options: DENY}, remove: [X-Worker]}
{{- end}}
{{- end}}
