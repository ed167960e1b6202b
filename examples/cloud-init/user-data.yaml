#cloud-config
write_files:
  - path: /etc/agent-join-token
    permissions: "0600"
    content: AGTKN-1-…

  # Joins at the first boot, and again after a removal. It retries while the managers are down.
  - path: /etc/systemd/system/agent-join.service
    content: |
      [Unit]
      Description=Join the cluster
      Wants=network-online.target
      After=network-online.target time-sync.target
      ConditionPathExists=|!/var/lib/agent/node.json
      ConditionPathExists=|/var/lib/agent/joining
      ConditionPathExists=|/var/lib/agent/removed
      StartLimitIntervalSec=0

      [Service]
      Type=exec
      # A removal has left the workloads without their networks. They retry until the host is back.
      ExecStartPre=systemctl --no-block try-restart web.service
      ExecStart=agent join manager.example.com --token-file /etc/agent-join-token --wait 2m
      # Count consecutive failures for the health check. Status 4 only means that no leader answers.
      ExecStopPost=sh -c 'case $$EXIT_STATUS in 0|4) rm -f $$0;; *) echo >>$$0;; esac' /run/agent-join-failures
      Restart=on-failure
      RestartSec=30

      [Install]
      WantedBy=multi-user.target
  - path: /etc/systemd/system/agent-join.path
    content: |
      [Path]
      # PathExists= would keep triggering the service, which then skips RestartSec= from systemd 254 on.
      PathChanged=/var/lib/agent/removed

      [Install]
      WantedBy=multi-user.target

  # The group's health check, on TCP port 8099. An outage of the managers does not fail it.
  - path: /usr/local/bin/agent-health
    permissions: "0755"
    content: |
      #!/bin/sh
      is_healthy() {
        case $(systemctl is-active agent-join.service) in
          # Six failures take about three minutes, enough to correct the clock after hibernation.
          active | activating | deactivating) [ "$(cat /run/agent-join-failures 2>/dev/null | wc -l)" -lt 6 ] ;;
          *) systemctl is-active --quiet agent.service ;;
        esac
      }
      sed -n '/^\r*$/q' # reads the request
      if is_healthy; then status='200 OK'; else status='503 Service Unavailable'; fi
      printf 'HTTP/1.0 %s\r\nContent-Length: 0\r\n\r\n' "$status"
  - path: /etc/systemd/system/agent-health.socket
    content: |
      [Socket]
      ListenStream=8099
      Accept=yes

      [Install]
      WantedBy=sockets.target
  - path: /etc/systemd/system/agent-health@.service
    content: |
      [Unit]
      CollectMode=inactive-or-failed

      [Service]
      ExecStart=/usr/local/bin/agent-health
      StandardInput=socket
      StandardError=journal
      User=nobody
      RuntimeMaxSec=20
      MemoryMax=32M

  # This host's replica of the service. It is restarted until the host has joined.
  - path: /etc/systemd/system/web.service
    content: |
      [Unit]
      # At shutdown, this order keeps the agent running until the replica is drained.
      After=agent.service
      StartLimitIntervalSec=0

      [Service]
      ExecStart=agent exec shop --network-alias web -- nginx -g "daemon off;"
      ExecStop=-agent service drain web.shop --timeout 30s
      Restart=always
      RestartSec=10

      [Install]
      WantedBy=multi-user.target
runcmd:
  - systemctl enable --now --no-block agent-join.service agent-join.path agent-health.socket web.service
