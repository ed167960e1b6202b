#!/bin/sh
# Stands in for systemd on a lab host. It runs the units on the host's disk, and knows ConditionPathExists, the Exec lines and
# Restart=on-failure. `systemctl boot` starts the enabled units. tests/service has the real systemd.
set -u
units=/etc/systemd/system
wants=$units/multi-user.target.wants
active=/run/systemd/active
export PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin

values() {
  sed -n "s/^$1=//p" "$units/$unit"
}

holds() {
  case $1 in '!'*) [ ! -e "${1#!}" ] ;; *) [ -e "$1" ] ;; esac
}

# All plain conditions must hold, and one of those that start with `|`.
may_start() {
  triggers=''
  for condition in $(values ConditionPathExists); do
    case $condition in
      '|'*) holds "${condition#|}" && triggers=met || triggers=${triggers:-unmet} ;;
      *) holds "$condition" || return ;;
    esac
  done
  [ "$triggers" != unmet ]
}

execute() {
  sh -ec "$(values "$1" | sed 's/\$\$/$/g; s/%%/%/g; /^+\?-/s/$/ || true/; s/^[-+]*//')"
}

supervise() {
  while may_start; do
    execute ExecStartPre && NOTIFY_SOCKET=/run/nobody execute ExecStart
    status=$?
    # The status of timeout(1) lets a test imitate a hang without waiting for it.
    case $status in 0) result=success ;; 124) result=timeout ;; *) result=exit-code ;; esac
    SERVICE_RESULT=$result EXIT_STATUS=$status execute ExecStopPost
    [ $status != 0 ] || break
    echo "$unit failed: $result"
    sleep 1
  done
  rmdir "$active/$unit"
}

start() {
  may_start && mkdir "$active/$unit" 2>/dev/null || return 0
  # Without exec, the shell would keep copies of the pipes that the caller waits on.
  (exec >>/run/journal 2>&1 </dev/null && supervise) &
}

status_text() {
  curl -s --unix-socket /run/agent/agent.sock http://agent/v1/self | grep -q '"ready": *true' && echo Ready
}

for unit; do :; done
unit=${unit%.service}.service
case $1 in
  boot)
    for unit in agent.service agent-join.service; do
      [ -L "$wants/$unit" ] || continue
      if values After | grep -qw agent.service; then
        while [ -d $active/agent.service ] && [ ! -S /run/agent/agent.sock ]; do sleep 0.1; done
      fi
      start
    done
    ;;
  enable) mkdir -p $wants && { [ -L "$wants/$unit" ] || ln -s "$units/$unit" $wants; } ;;
  disable) rm -f "$wants/$unit" ;;
  start) start ;;
  show) status_text || sleep 0.3 ;;
  daemon-reload | reset-failed) ;;
  *) echo "systemctl $* failed: not imitated" | tee -a /run/journal >&2 && exit 1 ;;
esac
