secretMounts: [admin]
config:
  admin:
    address: 127.0.0.1:9443
    tls: {cert_file: /etc/quorate/secrets/admin/tls.crt, key_file: /etc/quorate/secrets/admin/tls.key}
