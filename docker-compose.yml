# An example cluster of three replicas and four demo workers:
#   docker compose up --build                also works with docker-compose 1.29
#   curl -c c -b c 127.0.0.1:8081/shop/      the session reaches the same worker through 8082 and 8083
#   docker compose exec lb1 quorate status
#   docker compose kill lb1                  the other replicas keep serving traffic
#
# Ports are published on loopback only. The last digit identifies the replica:
#   8081 8082 8083    client traffic
#   6661 6662 6663    MCMP (the workers' proxyList). A worker must register an address that the containers can
#                     reach, such as the gateway of their network, 10.213.77.1. 127.0.0.1 does not work.
#   7311 7312 7313    admin API, web console and metrics: quorate status --addr 127.0.0.1:7311
#                     These ports can only view. To change the cluster, use docker compose exec.
services:
  secret: # runs once to generate the cluster secret; all services use the image that it builds
    build: .
    image: quorate
    command: [secret, --out, /run/quorate/secret]
    volumes: ["secret:/run/quorate"]
    network_mode: none

  lb1: &replica
    image: quorate
    hostname: lb1
    command: [serve, --config, /etc/quorate/quorate.yaml]
    depends_on: {secret: {condition: service_completed_successfully}}
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:6661:6666", "127.0.0.1:7311:7302"]
    volumes:
      - ./deploy/containers.yaml:/etc/quorate/quorate.yaml:ro
      - secret:/run/quorate:ro
      - lb1:/var/lib/quorate
    healthcheck: {test: [CMD, quorate, health], interval: 5s, timeout: 5s, retries: 6, start_period: 20s}
    stop_grace_period: 75s # must exceed replica.drain_timeout (60s) plus replica.ready_delay
    restart: unless-stopped

  lb2:
    <<: *replica
    hostname: lb2
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:6662:6666", "127.0.0.1:7312:7302"]
    volumes:
      - ./deploy/containers.yaml:/etc/quorate/quorate.yaml:ro
      - secret:/run/quorate:ro
      - lb2:/var/lib/quorate

  lb3:
    <<: *replica
    hostname: lb3
    ports: ["127.0.0.1:8083:8080", "127.0.0.1:6663:6666", "127.0.0.1:7313:7302"]
    volumes:
      - ./deploy/containers.yaml:/etc/quorate/quorate.yaml:ro
      - secret:/run/quorate:ro
      - lb3:/var/lib/quorate

  w1: &worker
    image: quorate
    command: [demo, worker, --name, w1, --mcmp, "lb1:6666,lb2:6666,lb3:6666"]
    depends_on: [lb1, lb2, lb3] # workers stop first, so that they can deregister
    stop_grace_period: 20s
    restart: unless-stopped
  w2:
    <<: *worker
    command: [demo, worker, --name, w2, --mcmp, "lb1:6666,lb2:6666,lb3:6666"]
  w3:
    <<: *worker
    command: [demo, worker, --name, w3, --mcmp, "lb1:6666,lb2:6666,lb3:6666"]
  w4:
    <<: *worker
    command: [demo, worker, --name, w4, --mcmp, "lb1:6666,lb2:6666,lb3:6666"]

networks:
  default: # only its members can register as workers; see deploy/containers.yaml
    ipam: {config: [{subnet: 10.213.77.0/24, gateway: 10.213.77.1}]}

volumes: {secret: {}, lb1: {}, lb2: {}, lb3: {}}
