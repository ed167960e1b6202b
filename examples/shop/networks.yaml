set: shops
networks:
  - name: sales
    encrypted: true
    internal: true
    # Room for 2,000 shops with 32 addresses each.
    subnet: 10.81.0.0/16
    # A token gives hosts this label. A host cannot give it to itself.
    allowedNodes:
      labels: { fleet: sales }
    # New tills start while the shop's line is down.
    spare: 2
    defaultAction: deny
    rules:
      - { from: "spoke:till", to: stock, ports: [8000] }
