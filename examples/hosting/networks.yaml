set: hosting
networks:
  - name: acme
    # On each host, this customer can occupy about 1000 + 120 × 200 entries of the connection table.
    maxConnections: 1000
    maxConnectionRate: 200
    records:
      # The customer's own containers reach its public names without leaving the network.
      - { name: "*.acme.example", to: [proxy] }
    services:
      # nginx resolves a name once. This address stays right while replicas come and go.
      - { name: acme-web, ports: [{ port: 80 }], check: { port: 80, path: / } }
  - name: zeta
    maxConnections: 1000
    maxConnectionRate: 200
    records:
      - { name: "*.zeta.example", to: [proxy] }
    services:
      - { name: zeta-web, ports: [{ port: 80 }], check: { port: 80, path: / } }
