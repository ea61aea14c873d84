# Five voters without persistent volumes, TLS, metrics, and values whose YAML types are easily lost.
replicas: 5
image: {repository: localhost/quorate}
persistence: {enabled: false}
serviceMonitor: {enabled: true}
secretMounts: [site]
service:
  ports:
    - {name: https, port: 443, targetPort: 8443}
config:
  cluster: {trailing_logs: 2000000}
  traffic:
    ready_path: /.ready
    listeners:
      - address: ":8443"
        tls: {cert_file: /etc/quorate/secrets/site/tls.crt, key_file: /etc/quorate/secrets/site/tls.key}
  shared:
    voters: 5
    rules:
      - error_pages: {503: Back soon}
