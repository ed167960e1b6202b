services:
  proxy:
    image: nginx
    ports: ["8080:80"]
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]
    networks: [acme, zeta]
  acme-web:
    image: busybox
    command: sh -c "mkdir -p /www && echo acme $$(hostname) >/www/index.html && exec httpd -f -h /www"
    stop_grace_period: 2s
    networks: [acme]
  zeta-web:
    image: busybox
    command: sh -c "mkdir -p /www && echo zeta $$(hostname) >/www/index.html && exec httpd -f -h /www"
    stop_grace_period: 2s
    networks: [zeta]
networks:
  acme: { external: true }
  zeta: { external: true }
