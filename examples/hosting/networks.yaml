set: hosting
networks:
  - name: acme
    # On each host, this customer can occupy about 1000 + 120 × 200 entries of the connection table.
    maxConnections: 1000
    maxConnectionRate: 200
    records:
      # The customer's own containers reach its public names without leaving the network.
      - { name: "*.acme.example", to: [proxy] }
    shareLabels: [traefik.enable, traefik.http.services.acme_web.loadbalancer.server.port]
  - name: zeta
    maxConnections: 1000
    maxConnectionRate: 200
    records:
      - { name: "*.zeta.example", to: [proxy] }
    shareLabels: [traefik.enable, traefik.http.services.zeta_web.loadbalancer.server.port]
