services:
  web:
    image: busybox
    hostname: web-${HOST:?}
    command: sh -c "mkdir -p /www && hostname >/www/index.html && exec httpd -f -h /www"
    restart: unless-stopped
    stop_grace_period: 2s
    networks: [site]
networks:
  site: { external: true }
