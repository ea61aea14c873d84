# Configuration of the three replicas in docker-compose.yml. Each replica is named after its host.
cluster:
  bootstrap_expect: 3
  join: [lb1:7301, lb2:7301, lb3:7301]
  # Stored in a volume that the replicas share. Outside containers, the usual path is /etc/quorate/secret.
  secret_file: /run/quorate/secret
mcmp:
  listeners: [0.0.0.0:6666]
  # The network in docker-compose.yml. If a worker on the host is refused, add the address that the log names.
  allowed_cidrs: [127.0.0.0/8, "::1/128", 10.213.77.0/24]
# Connections to a published port come from a network of Docker, and can be those of any user of the host.
admin:
  address: 0.0.0.0:7302
  remote_role: view
  allowed_cidrs: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
