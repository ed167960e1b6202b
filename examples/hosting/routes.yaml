# The operator owns the routers. A customer's labels only add servers to that customer's service.
http:
  routers:
    acme:
      rule: HostRegexp(`^.+\.acme\.example$`)
      service: acme_web@docker
    zeta:
      rule: HostRegexp(`^.+\.zeta\.example$`)
      service: zeta_web@docker
