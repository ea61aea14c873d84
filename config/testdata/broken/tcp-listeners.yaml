traffic:
  listeners:
    - {address: ":8080", send_proxy_protocol: v2, allowed_cidrs: [10.0.0.0/8], idle_timeout: 1h}
    - {address: ":1883", balancer: mqtt, protocols: [h2], redirect_to_https: true, rules_port: 80}
    - {address: ":1884", balancer: mqtt, allowed_cidrs: [], send_proxy_protocol: true}
    - {address: ":8883", balancer: mqtt, tls: {cert_file: cert.pem, key_file: key.pem, client_ca_file: cert.pem, client_auth: request, client_cert_headers: ssl}}
    - {address: ":2222", balancer: Git SSH}
