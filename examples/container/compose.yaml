# Needs Compose 2. The commands are in docs/start/container.md.
services:
  agent:
    image: localhost/agent
    container_name: agent
    restart: unless-stopped
    read_only: true
    network_mode: host
    # The agent finds workloads by their process IDs.
    pid: host
    # The same capabilities as in agent.service.
    cap_drop: [ALL]
    cap_add:
      - NET_ADMIN
      - NET_RAW
      - NET_BROADCAST
      - SYS_ADMIN
      - SYS_CHROOT
      - SYS_PTRACE
      - DAC_READ_SEARCH
      - NET_BIND_SERVICE
    security_opt:
      # Makes /proc/sys writable.
      - systempaths=unconfined
      # The default AppArmor and SELinux profiles forbid mounting namespaces.
      - apparmor=unconfined
      - label=disable
    volumes:
      - /var/lib/agent:/var/lib/agent
      # Sockets and namespaces. With rshared, the networks outlive this container.
      - /run:/run:rshared
      # Docker's DNS and firewall settings.
      - /etc/docker:/etc/docker:ro
      # Only for `agent netns add`.
      - /etc/netns:/etc/netns
