scrape_configs:
  - job_name: web
    scrape_interval: 5s
    http_sd_configs:
      # Repeat this item for each manager. Prometheus scrapes a target once.
      - url: https://MANAGER:7443/v1/targets?network=proxy&name=web&port=80
        refresh_interval: 10s
        tls_config:
          server_name: SERVER_NAME
          ca_file: viewer/agent/default/roots.pem
          cert_file: viewer/agent/default/certificate.pem
          key_file: viewer/agent/default/key.pem
    relabel_configs:
      - { source_labels: [__meta_agent_node], target_label: node }
      - { source_labels: [__meta_agent_name], target_label: container }
