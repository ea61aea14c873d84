# Added to admin-tls.yaml.
probeArgs: [--cert-file, /etc/quorate/secrets/admin/tls.crt, --key-file, /etc/quorate/secrets/admin/tls.key]
config:
  admin:
    address: ":9443"
    tls: {client_auth: require, client_ca_file: /etc/quorate/secrets/admin/tls.crt}
