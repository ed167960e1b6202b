set: shops
networks:
  - name: sales
    encrypted: true
    internal: true
    # A token gives hosts this label. A host cannot give it to itself.
    allowedNodes:
      labels: { fleet: sales }
    # New tills start while the shop's line is down.
    spare: 2
    defaultAction: deny
    rules:
      - { from: "spoke:till", to: stock, ports: [8000] }
