services:
  web:
    image: busybox
    command: sh -c "mkdir -p /www && hostname >/www/index.html && exec httpd -f -h /www"
    stop_grace_period: 2s
    networks: [app]
  proxy:
    image: nginx
    ports: ["8080:80"]
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]
    networks: [app]
networks:
  app: { external: true }
