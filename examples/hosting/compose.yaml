services:
  proxy:
    image: traefik
    command:
      - --entrypoints.web.address=:80
      - --providers.file.filename=/routes.yaml
      - --providers.docker.endpoint=unix:///discovery/docker.sock
      - --providers.docker.exposedbydefault=false
      # Traefik gives each container without a router one of its own. No visitor has this address.
      - --providers.docker.defaultrule=ClientIP(`0.0.0.0`)
    ports: ["8080:80"]
    volumes:
      # The socket in this directory lists all networks that the proxy has joined.
      - /run/agent/proxies/hosting:/discovery:ro
      - ./routes.yaml:/routes.yaml:ro
    networks: [acme, zeta]
  acme-web:
    image: busybox
    command: sh -c "mkdir -p /www && echo acme $$(hostname) >/www/index.html && exec httpd -f -h /www"
    stop_grace_period: 2s
    labels:
      traefik.enable: "true"
      traefik.http.services.acme_web.loadbalancer.server.port: "80"
    networks: [acme]
  zeta-web:
    image: busybox
    command: sh -c "mkdir -p /www && echo zeta $$(hostname) >/www/index.html && exec httpd -f -h /www"
    stop_grace_period: 2s
    labels:
      traefik.enable: "true"
      traefik.http.services.zeta_web.loadbalancer.server.port: "80"
    networks: [zeta]
networks:
  acme: { external: true }
  zeta: { external: true }
