networks:
  - name: shop
    encrypted: true
    defaultAction: deny
    egress: deny
    rules:
      - { from: web, to: vm1 }
      - { from: vm1, to: web, ports: [80] }
      - { from: vm1, to: "outside:*.example.org", ports: [80, 443] }
