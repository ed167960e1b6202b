services:
  web:
    image: busybox
    command: sh -c "hostname >/tmp/index.html && echo hits 1 >/tmp/metrics && exec httpd -f -h /tmp"
    stop_grace_period: 2s
  traefik:
    image: traefik
    command: --entrypoints.web.address=:80 --providers.file.filename=/routes.yml
    ports: ["8080:80"]
    volumes: ["./routes.yml:/routes.yml:ro"]
  prometheus:
    image: prom/prometheus
    # Only root may read the login.
    user: root
    ports: ["127.0.0.1:9090:9090"]
    volumes: [
      "./prometheus.yml:/etc/prometheus/prometheus.yml:ro",
      "./viewer/agent/default:/login:ro",
    ]
networks:
  default:
    driver: agent
    ipam: { driver: agent, config: [{ subnet: 10.80.1.0/24 }] }
