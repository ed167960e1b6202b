#!/bin/sh
# Brings back the previous program of a worker whose new program keeps failing. agent.service runs this script around every
# run of the agent. It needs nothing of the new program, and it is safe to interrupt at any point.
#
#   guard stopped         counts the run that has just ended, if it failed
#   guard start           falls back after too many failures, or completes an interrupted fallback
#   guard return REASON   undoes the last release now
set -u
umask 077
PATH=${PATH:+$PATH:}/usr/bin:/bin

# From here on, renaming a parent cannot swap the files that this script installs.
cd @STATE@ || exit
state=.
program=@PROGRAM@
unit=@UNIT@
# In the run directory, so a full disk does not stop the count, and a boot resets it.
failures=@FAILURES@
# Exists while the agent is unable to delete an unsafe program.
veto=@VETO@
home=$state/fallback

MAX_HANGS=2
MAX_FAILURES=5
# systemd restarts the agent every second, so a brief problem at boot could otherwise use up the limit.
MIN_SECONDS=30
# Older failures do not count.
WINDOW_SECONDS=3600

fail() {
  echo "$*" >&2
  return 1
}

hash_of() {
  sha256sum <"$1" | cut -c 1-64
}

# Renames $1 to $2 durably.
commit() {
  sync "$1" && mv -f "$1" "$2" && sync "${2%/*}"
}

# Makes its input safe for a JSON string and for a terminal.
sanitize() {
  tr '\n"\134' " '/" | tr -cd ' -~' | cut -c 1-400
}

# Succeeds if no other user can change the directory $1.
is_private() {
  case $(stat -L -c %u:%A "$1") in "$(id -u)":?????-??-?) ;; *) return 1 ;; esac
}

# With OOMPolicy=continue, systemd reports only the signal. The service's cgroup, which this script shares, has the count.
has_run_out_of_memory() {
  grep -qs '^oom_kill [1-9]' "/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/memory.events"
}

# A power cut runs no ExecStopPost, so it never counts.
count_failure() {
  result=${SERVICE_RESULT:-}
  if [ "$result ${EXIT_STATUS:-}" = 'signal KILL' ] && has_run_out_of_memory; then result=oom-kill; fi
  case $result in
    success) return ;;
    timeout | watchdog) kind=hang cause='it stopped responding' ;;
    oom-kill) kind=crash cause='it ran out of memory' ;;
    signal | core-dump) kind=crash cause="it was killed by SIG${EXIT_STATUS:-}" ;;
    *) kind=crash cause="it exited${EXIT_STATUS:+ with status $EXIT_STATUS}" ;;
  esac
  # The service cannot start while someone runs the agent by hand.
  flock -n "$state/lock" true || [ $? != 1 ] || return 0
  mkdir -p "${failures%/*}" && echo "$now $kind $cause" >>"$failures"
}

# Succeeds if the program has failed too often, and sets $reason.
is_failing() {
  [ -e "$failures" ] || return 1
  count=0 hangs=0 first=''
  while read -r at kind cause; do
    [ $((now - at)) -le $WINDOW_SECONDS ] || continue
    count=$((count + 1)) first=${first:-$at} last=$at
    [ "$kind" != hang ] || hangs=$((hangs + 1))
    # Viewers read the reason, so it never quotes the log.
    reason="The new program failed $count times after its trial. The last time, $cause. See \`agent node logs\`"
  done <"$failures"
  [ $hangs -ge $MAX_HANGS ] || { [ $count -ge $MAX_FAILURES ] && [ $((last - first)) -ge $MIN_SECONDS ]; }
}

# Removes downloads, and all runtimes but that of the previous program, whose stub names it.
free_space() {
  rm -rf "$state/programs"
  [ ! -L "$state/runtime" ] || return 0
  for runtime in "$state"/runtime/[0-9a-f]*; do
    [ -d "$runtime" ] && ! dd if="$kept/program" bs=32768 count=1 2>/dev/null | grep -qF "${runtime##*/}" || continue
    # The stub would trust a half-deleted runtime that still had its name.
    mv "$runtime" "$state/runtime/tmp.$$" && rm -rf "$state/runtime/tmp.$$"
  done
}

# Replaces the installed program with the one in $kept. $1 is the reason.
restore_program() {
  [ ! -d "$state/store" ] || fail 'A manager cannot fall back' || return
  [ ! -e "$veto" ] || fail 'The previous program is no longer safe to run' || return
  [ ! -L "$program" ] && [ -e "$kept/program" ] || fail "No previous program is kept for $program" || return
  [ "$(hash_of "$kept/program")" = "$(cat "$kept/sha256")" ] || fail 'The previous program is damaged' || return
  # Nothing is unpacked yet. On a full disk, that needs the space of both the failed program's runtime and its file.
  swap_program "$1" || { [ -w "${program%/*}" ] && free_space && swap_program "$1"; }
}

swap_program() {
  reason=$(printf %s "$1" | sanitize) trials=$(cat "$kept/trials") staged=$program.fallback
  printf %s "$reason" >"$kept/reason.new" && commit "$kept/reason.new" "$kept/reason" &&
    printf %s "${trials%'{reason}'*}$reason${trials##*'{reason}'}" >"$state/trials.json.new" &&
    commit "$state/trials.json.new" "$state/trials.json" &&
    rm -f "$staged" && { ln "$kept/program" "$staged" 2>/dev/null || cp -p "$kept/program" "$staged"; } &&
    commit "$staged" "$program"
}

# The previous program could not revoke devices. A tunnel ends with its namespace.
delete_tunnels() {
  [ -e "$kept/tunnels" ] || return 0
  while read -r namespace; do
    umount -l "$namespace" 2>/dev/null
    rm -f "$namespace"
  done <"$kept/tunnels"
}

# The unit comes last, because the previous one may not run this script.
finish() {
  delete_tunnels
  if [ -e "$kept/unit" ] && [ -e "$unit" ] && [ "$(hash_of "$kept/unit")" != "$(hash_of "$unit")" ]; then
    cp "$kept/unit" "$unit.new" && chmod 644 "$unit.new" && commit "$unit.new" "$unit" && systemctl daemon-reload
  fi
  # For the previous runtime, and for the next release: 0.6.0 never frees any.
  free_space
  echo "Restored the previous program. $(cat "$kept/reason")"
  # The restore point stays in force, because the same file may be installed again.
  echo 0 >"$kept/probation"
  rm -f "$failures" "$kept/reason"
}

fall_back() {
  if restore_program "$1"; then finish; else
    rm -f "$kept/reason" "$program.fallback"
    return 1
  fi
}

before_start() {
  for decision in "$home"/*/reason; do
    [ -e "$decision" ] || continue
    kept=${decision%/reason} name=${kept##*/}
    case $(hash_of "$program") in
      "${name%.undo}") fall_back "$(cat "$decision")" ;;
      "$(cat "$kept/sha256")") finish ;;
      *) rm -f "$decision" && continue ;;
    esac
    return
  done
  is_failing || return 0
  point=$home/$(hash_of "$program")
  for kept in "$point" "$point.undo"; do
    [ -e "$kept/probation" ] && fall_back "$reason" && break
  done
  rm -f "$failures"
}

# Goes back one release, or further if that one must not return.
undo() {
  kept=$home/$(hash_of "$program")
  [ ! -e "$kept.undo/program" ] || kept=$kept.undo
  fall_back "$1"
}

is_private "$state" && is_private "$home" || fail 'Other users can change the state directory' || exit
# Seconds since the boot: the wall clock may jump.
IFS=. read -r now _ </proc/uptime
exec 8<"$home"
flock 8
case $1 in
  stopped) count_failure ;;
  start) before_start ;;
  return) undo "$2" ;;
esac
