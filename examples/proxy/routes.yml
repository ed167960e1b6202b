http:
  routers:
    web: { rule: "PathPrefix(`/`)", service: web }
  services:
    # The name leads to the virtual IP, and so to the ready replicas of all hosts.
    web: { loadBalancer: { servers: [{ url: "http://web" }] } }
