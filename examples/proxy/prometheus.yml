scrape_configs:
  - job_name: web
    scrape_interval: 5s
    docker_sd_configs:
      - host: unix:///discovery/docker.sock
        refresh_interval: 10s
        filters: [{ name: label, values: [com.docker.compose.service=web] }]
    relabel_configs:
      - { source_labels: [__meta_docker_container_label_agent_node], target_label: node }
      - { source_labels: [__meta_docker_container_name], target_label: container }
