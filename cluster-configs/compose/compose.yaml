# Three nodes, Prometheus and Grafana on one machine, to try them together. Not for production: one machine is one failure.
#
#   docker build -t lockkeeper .
#   docker compose -f cluster-configs/compose/compose.yaml up
#
# Clients: 127.0.0.1:7101. Web page: http://127.0.0.1:7301. Grafana: http://127.0.0.1:3000, where the dashboard "Lockkeeper" is.

x-node: &node
  image: lockkeeper
  # Only for a trial: this creates a new cluster whenever all volumes are empty. `init` refuses a volume with data.
  entrypoint: [sh, -c, "lockkeeper init; exec /app/scripts/container-start serve --insecure"]
  read_only: true
  cap_drop: [ALL]
  mem_limit: 512m
  restart: on-failure
  volumes:
    - ./lockkeeper.yaml:/etc/lockkeeper.yaml:ro
    - /data

services:
  node-1:
    <<: *node
    environment: { LOCKKEEPER_CONFIG: /etc/lockkeeper.yaml, LOCKKEEPER_NODE: "1" }
    ports: ["127.0.0.1:7101:7101", "127.0.0.1:7301:7301"]
  node-2:
    <<: *node
    environment: { LOCKKEEPER_CONFIG: /etc/lockkeeper.yaml, LOCKKEEPER_NODE: "2" }
    ports: ["127.0.0.1:7102:7102", "127.0.0.1:7302:7302"]
  node-3:
    <<: *node
    environment: { LOCKKEEPER_CONFIG: /etc/lockkeeper.yaml, LOCKKEEPER_NODE: "3" }
    ports: ["127.0.0.1:7103:7103", "127.0.0.1:7303:7303"]

  prometheus:
    image: prom/prometheus:v3.17.0
    command: [--config.file=/etc/prometheus/compose/prometheus.yaml]
    volumes:
      - ./prometheus.yaml:/etc/prometheus/compose/prometheus.yaml:ro
      - ../monitoring/alerts.yaml:/etc/prometheus/compose/alerts.yaml:ro

  grafana:
    image: grafana/grafana:13.3.1
    environment: { GF_AUTH_ANONYMOUS_ENABLED: "true", GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer }
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/lockkeeper.yaml:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/lockkeeper.yaml:ro
      - ../monitoring/dashboard.json:/var/lib/grafana/dashboards/lockkeeper.json:ro
