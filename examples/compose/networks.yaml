set: app
networks:
  - name: app
    defaultAction: deny
    rules:
      - { from: proxy, to: web, ports: [80] }
    services:
      # nginx resolves `web` once. This address stays right while replicas come and go.
      - name: web
        ports: [{ port: 80 }]
        check: { port: 80, path: / }
