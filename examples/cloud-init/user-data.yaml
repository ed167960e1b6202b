#cloud-config
write_files:
  - path: /etc/agent-join-token
    permissions: "0600"
    content: AGTKN-1-…
  # Unlike a command in runcmd, a unit retries while the managers are down, even after a reboot.
  - path: /etc/systemd/system/agent-join.service
    content: |
      [Unit]
      Description=Join the cluster
      Wants=network-online.target
      After=network-online.target time-sync.target
      ConditionPathExists=|!/var/lib/agent/node.json
      ConditionPathExists=|/var/lib/agent/joining
      StartLimitIntervalSec=0

      [Service]
      Type=exec
      ExecStart=agent join manager.example.com --token-file /etc/agent-join-token --wait 10m
      Restart=on-failure
      RestartSec=30

      [Install]
      WantedBy=multi-user.target
  # This host's replica of the service. It is restarted until the host has joined.
  - path: /etc/systemd/system/web.service
    content: |
      [Unit]
      After=agent.service
      StartLimitIntervalSec=0

      [Service]
      ExecStart=agent exec shop --network-alias web -- nginx -g "daemon off;"
      Restart=always
      RestartSec=10

      [Install]
      WantedBy=multi-user.target
runcmd:
  - systemctl enable --now --no-block agent-join.service web.service
