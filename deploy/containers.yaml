# Configuration of the three replicas in docker-compose.yml. Each replica is named after its host.
cluster:
  bootstrap_expect: 3
  join: [lb1:7301, lb2:7301, lb3:7301]
  # Stored in a volume that the replicas share. Outside containers, the usual path is /etc/quorate/secret.
  secret_file: /run/quorate/secret
mcmp:
  listeners: [0.0.0.0:6666]
  allowed_cidrs: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
# Connections to a published port come from Docker's bridge network, not from loopback.
admin:
  address: 0.0.0.0:7302
  allowed_cidrs: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
