replica:
  name: load balancer 1
cluster:
  address: 0.0.0.0
  gossip_address: 10.0.0.300:7301
  advertise_address: 10.0.0.11:7300
  join: ["lb1:", ":7301", "lb2:0", "0.0.0.0:7301"]
  secret_file: secret.txt
