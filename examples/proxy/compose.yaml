services:
  web:
    image: busybox
    command: sh -c "hostname >/tmp/index.html && echo hits 1 >/tmp/metrics && exec httpd -f -h /tmp"
    stop_grace_period: 2s
    expose: ["80"]
    labels:
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(`${DOMAIN}`)
      traefik.http.routers.web.tls.certresolver: acme
  traefik:
    image: traefik
    command:
      - --providers.docker.endpoint=unix:///discovery/docker.sock
      - --providers.docker.exposedbydefault=false
      - --entrypoints.web.address=:80
      # The rest is for automatic HTTPS.
      - --entrypoints.web.http.redirections.entrypoint.to=websecure
      - --entrypoints.websecure.address=:443
      - --certificatesresolvers.acme.acme.httpchallenge.entrypoint=web
      - --certificatesresolvers.acme.acme.storage=/certificates/acme.json
      - --certificatesresolvers.acme.acme.caserver=${ACME_SERVER:-https://acme-v02.api.letsencrypt.org/directory}
    ports: ["80:80", "443:443"]
    volumes:
      # Mount the directory. A mounted socket file stops working when the agent restarts.
      - /run/agent/discovery/proxy:/discovery:ro
      - certificates:/certificates
  prometheus:
    image: prom/prometheus
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - /run/agent/discovery/proxy:/discovery:ro
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
networks:
  default: { name: proxy, external: true }
volumes:
  certificates:
