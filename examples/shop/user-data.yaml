#cloud-config
write_files:
  # With --approve, this token admits nobody by itself. So it may be in every image.
  - path: /etc/agent-join-token
    content: AGTKN-1-…
  # A unit outlasts a reboot before the approval, and does not hold up the boot.
  - path: /etc/systemd/system/agent-join.service
    content: |
      [Unit]
      Description=Join the cluster
      Wants=network-online.target
      After=network-online.target time-sync.target agent.service
      ConditionPathExists=|!/var/lib/agent/node.json
      ConditionPathExists=|/var/lib/agent/joining
      StartLimitIntervalSec=0

      [Service]
      Type=exec
      ExecStart=agent join manager.example.com --token-file /etc/agent-join-token --wait 10m
      StandardError=journal+console
      Restart=on-failure
      RestartSec=30

      [Install]
      WantedBy=multi-user.target
runcmd:
  - systemctl enable --now --no-block agent-join.service
