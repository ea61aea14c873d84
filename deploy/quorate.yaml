# /etc/quorate/quorate.yaml: runs a standalone replica without any changes.
#
#   port 8080    client traffic, on all interfaces
#   port 6666    MCMP, where Tomcat and WildFly workers register (their proxyList); loopback only
#   port 7302    admin API and web console, also used by `quorate status`; loopback only
#
# Commented-out settings are examples. Remove the "#" to use them.
# `quorate config print` lists all settings with their defaults.
# After a change, run:
#
#   quorate config check /etc/quorate/quorate.yaml
#   systemctl restart quorate

traffic:
  listeners: ["0.0.0.0:8080"]
  # Readiness check for a virtual IP or a front-end load balancer. Returns 200 or 503.
  #ready_path: /.ready

# Workers on other hosts need both of these settings.
# Warning: anyone who can reach the MCMP port from an allowed network can register a worker and
# receive your traffic. Replace 10.0.1.0/24 with your workers' network. Keep the loopback entries
# for workers on this host.
#mcmp:
#  listeners: ["0.0.0.0:6666"]
#  allowed_cidrs: [127.0.0.0/8, "::1/128", 10.0.1.0/24]

# For a three-replica cluster, add the same cluster section on every host before the first start.
# Replace lb1, lb2 and lb3 with your host names, and open ports 7300 (TCP) and 7301 (TCP and UDP)
# between the hosts. Generate the cluster secret on one host, then copy it to the others:
#
#   quorate secret --out /etc/quorate/secret
#   chown quorate: /etc/quorate/secret
#
#cluster:
#  bootstrap_expect: 3
#  join: [lb1:7301, lb2:7301, lb3:7301]
#  secret_file: /etc/quorate/secret

# By default, the process log and the access log go to the journal: `journalctl -u quorate`.
# The packages configure logrotate for /var/log/quorate/*.log.
#log:
#  output: /var/log/quorate/quorate.log
#access_log:
#  output: /var/log/quorate/access.log
