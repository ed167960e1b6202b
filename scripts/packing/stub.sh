#!/bin/sh
# agent @VERSION@ (@COMMIT@) for @ARCH@ Linux, in one file: this script, and behind it the compressed program
# and runtime. It unpacks them once, into <state-dir>/runtime for root and into the user's cache otherwise,
# and becomes the runtime. It needs coreutils, gzip and flock, or BusyBox.

# The build drops all further comments, and the indentation.
# This script neither relies on the caller's PATH nor changes it. It must run with Yocto's BusyBox, which lacks
# `head -c`, `mv -T`, `base64` and the flags of `dd`.
# shellcheck disable=SC3043,SC3045 # dash, bash and BusyBox have `local` and `ulimit -S`

agent_fail() {
  printf 'agent: %s\n' "$*" >&2
  exit 1
}

# Fails because the state directory is unusable. Most commands have no --state-dir.
agent_fail_directory() {
  [ "$uid" = 0 ] || agent_fail "$1 choose another directory with XDG_CACHE_HOME"
  agent_fail "$1 choose another directory with \`agent install --state-dir DIR\`, or pass --state-dir to init or join"
}

agent_require() {
  local tool missing=''
  for tool; do command -v "$tool" >/dev/null || missing="$missing $tool"; done
  [ -z "$missing" ] || agent_fail "required commands are missing:$missing; install them in /usr/bin or /bin"
}

# Fails unless only our user can change the directory $1, because it holds programs that may run as root.
# Other users may read the state directory. $2 is owner:mode as stat prints it, $3 our user.
agent_check() {
  case $2 in
    "$3:700") return ;;
    "$3":*[2367]? | "$3":*[2367]) ;;
    "$3":*) [ "$1" = "$state" ] && return ;;
  esac
  agent_fail_directory "refusing to use $1: its owner and mode are $2, and must be $3:700; remove it, or"
}

# Sets _agent_command to the command's name, and _agent_state to the directory that --state-dir names.
agent_read_arguments() {
  _agent_command='' _agent_state=''
  # The words after `exec` are those of a different program.
  while [ $# -gt 0 ] && [ "$1" != -- ] && [ "$_agent_command" != exec ]; do
    case $1 in
      --state-dir=*) _agent_state=${1#*=} ;;
      --state-dir) [ $# -lt 2 ] || { _agent_state=$2 && shift; } ;;
      --run-dir) [ $# -lt 2 ] || shift ;;
      -*) ;;
      *) _agent_command=${_agent_command:-$1} ;;
    esac
    shift
  done
}

# Notes what the command of `exec` must get, for src/lib/sys/processes/inheritance.ts. The environment comes
# from the kernel, because the shell drops names such as `discovery.type` and adds others.
agent_note_caller() {
  local PATH=/usr/bin:/bin status words limit count=0 encoder=base64 options=-w65536 IFS='
'
  command -v base64 >/dev/null || { agent_require od && encoder=od options=-vb; }
  # The kernel takes at most 128 KiB in one variable.
  { read -r status </proc/self/stat && { words=$(ulimit -Sn && exec $encoder $options); } </proc/self/environ; } ||
    agent_fail "exec could not read /proc/self/environ with $encoder"
  # shellcheck disable=SC2086 # a number, then the encoded lines
  set -- $words
  limit=$1
  shift
  for words; do
    export "AGENT_CALLER_$count=$words"
    count=$((count + 1))
  done
  export "AGENT_CALLER=$count $limit $encoder $status"
}

# Unsets the variables that the runtime obeys. They are meant for other programs, and could make this one load
# code, trust further certificates, or send out telemetry.
agent_hide_variables() {
  local word
  set -f
  # A word inside a value may look like a name. To unset that name does no harm.
  for word in $(export -p); do
    case $word in
      # `init` and `join` name the descriptor of --ready-fd in it.
      DENO_EXTRA_STDIO_FDS=*) [ "$_agent_command" = run ] || unset DENO_EXTRA_STDIO_FDS ;;
      DENO_*=* | NODE_*=* | OTEL_*=* | NPM_CONFIG_*=*)
        word=${word%%=*}
        case $word in *[!A-Za-z0-9_]*) ;; *) unset "$word" ;; esac
        ;;
    esac
  done
  set +f
  unset COMPLETE SSLKEYLOGFILE
}

# Sets $target to the absolute target of the link $1. Image builders often make links relative.
agent_read_link() {
  target=$(readlink "$1") || exit 1
  case $target in /*) ;; *) target=${1%/*}/$target ;; esac
}

# Whether only root can change where the absolute path $1 leads. $2 counts the links so far.
agent_is_protected() {
  local path="$1" depth="$2" target entries entry
  [ "$depth" -le 40 ] || return 1
  set --
  while [ -n "$path" ]; do
    if [ -L "$path" ]; then
      agent_read_link "$path"
      agent_is_protected "$target" $((depth + 1)) || return 1
    fi
    if [ -L "$path" ] || [ -e "$path" ]; then set -- "$@" "$path"; fi
    path=${path%/*}
  done
  [ $# -gt 0 ] || return 0
  entries=$(stat -c %u:%A "$@") || return 1
  for entry in $entries; do
    case $entry in 0:l* | 0:?????-??-?) ;; *) return 1 ;; esac
  done
}

# Sets $state for a command without --state-dir. The program applies the same rule, and writes the links.
agent_find_state() {
  local link target
  state=/var/lib/agent
  [ ! -e $state/node.json ] || return 0
  for link in /run/agent/state-dir $state/state-dir /etc/agent/state-dir; do
    [ -L "$link" ] || continue
    agent_require stat readlink
    # Other users have their runtime in their cache.
    agent_is_protected "$link" 0 || [ "$(id -u)" != 0 ] ||
      agent_fail "refusing to follow $link: other users can change it, its target or their parents; make those writable by root only"
    agent_read_link "$link"
    state=$target
    return
  done
}

# Sets _agent_runtime to the directory of the unpacked runtime.
agent_find_runtime() {
  local PATH=/usr/bin:/bin:/usr/sbin:/sbin state="$_agent_state" base runtime found uid
  [ -n "$state" ] || agent_find_state
  case $state in /*) ;; *) state=$PWD/$state ;; esac
  base=$state/runtime
  runtime=$base/@HASH@
  # One process (stat) is enough when everything is in place, as at every start but the first. The file was
  # hashed before its directory got this name, and only root can have changed it since. Hashing 95 MB again
  # would take longer than the rest of the start.
  found=$(stat -L -c %u:%a /proc/self/ "$state" "$base" "$runtime" 2>/dev/null) || found="$found missing"
  uid=${found%%:*}
  case $uid in '' | *[!0-9]*) uid=$(id -u) ;; esac
  if [ "$uid" != 0 ]; then
    state=${XDG_CACHE_HOME:-${HOME:+$HOME/.cache}}
    state=${state:-/tmp/agent-$uid}/agent
    base=$state/runtime
    runtime=$base/@HASH@
    found=$(stat -L -c %u:%a /proc/self/ "$state" "$base" "$runtime" 2>/dev/null) || found="$found missing"
  fi
  case $found in
    *missing) (agent_unpack) || exit 1 ;;
    *)
      # shellcheck disable=SC2086 # four words
      set -- $found
      agent_check "$state" "$2" "$uid"
      agent_check "$base" "$3" "$uid"
      agent_check "$runtime" "$4" "$uid"
      ;;
  esac
  [ -x "$runtime/agent" ] ||
    agent_fail_directory "cannot execute $runtime/agent: its file system may be mounted noexec; mount it exec, or"
  _agent_runtime=$runtime
}

# Runs in a subshell, so nothing that it sets remains.
agent_unpack() {
  umask 077
  agent_require chmod dd flock gzip ls mkdir mv rm sha256sum stat sync tail uname
  stat -L -c %u / >/dev/null || agent_fail "stat lacks the option -c; install coreutils"
  [ "$(uname -m)" = @ARCH@ ] || agent_fail "this file is for @ARCH@ machines, and this one is $(uname -m)"
  mkdir -p "$base" || agent_fail_directory "cannot create $base;"
  agent_check "$state" "$(stat -L -c %u:%a "$state")" "$uid"
  agent_check "$base" "$(stat -L -c %u:%a "$base")" "$uid"
  # One process at a time: under the lock, every tmp.* is left from a process that was killed.
  exec 9>"$base/lock" || exit 1
  flock 9
  if [ -e "$runtime" ]; then
    agent_check "$runtime" "$(stat -L -c %u:%a "$runtime")" "$uid"
    return
  fi
  rm -rf "$base"/tmp.*
  tmp=$base/tmp.$$
  trap 'rm -rf "$tmp"' EXIT
  trap 'exit 1' HUP INT TERM
  failure="could not unpack into $base: either @NEEDED_MB@ MB are not free there, or $AGENT_EXECUTABLE is damaged or was replaced meanwhile"
  mkdir "$tmp" || agent_fail "$failure"
  # dd reads whole blocks from a regular file, but not from a pipe.
  { dd bs=@STUB_SIZE@ count=1 >/dev/null; dd bs=@PROGRAM_SIZE@ count=1; } <"$AGENT_EXECUTABLE" 2>/dev/null | gzip -dc >"$tmp/modules"
  tail -c +@RUNTIME_AT@ "$AGENT_EXECUTABLE" | gzip -dc >"$tmp/agent"
  [ "$(sha256sum <"$tmp/modules") $(sha256sum <"$tmp/agent")" = '@PROGRAM_HASH@  - @RUNTIME_HASH@  -' ] ||
    agent_fail "$failure"
  mkdir "$tmp/program" || agent_fail "$failure"
  # Each module follows a line with its size and name. Minimal systems have no tar.
  while read -r size name; do
    dd bs="$size" count=1 2>/dev/null >"$tmp/program/$name" || agent_fail "$failure"
  done <"$tmp/modules"
  rm "$tmp/modules"
  chmod 700 "$tmp/agent"
  # BusyBox's `test -x` ignores noexec.
  error=$("$tmp/agent" --version 2>&1) || case $? in
    126) agent_fail_directory "cannot execute programs in $base: its file system may be mounted noexec; mount it exec, or" ;;
    *) agent_fail "the runtime cannot run on this machine ($error); it needs glibc 2.27 or later, and libgcc. Without them, run the agent in a container" ;;
  esac
  # After a power cut the directory is there with all its bytes, or not at all.
  { sync "$tmp/agent" "$tmp"/program/* "$tmp/program" "$tmp" && mv "$tmp" "$runtime" && sync "$base"; } ||
    agent_fail "could not complete $runtime"
  trap - EXIT
  # The previous version stays, so that it can be used again; older ones go, unless they are in use.
  # shellcheck disable=SC2012,SC2035 # names are hexadecimal
  (cd "$base" && ls -1td [0-9a-f]*[0-9a-f]/ | tail -n +3 | while read -r old; do
    # shellcheck disable=SC3013 # dash, bash and BusyBox have -ef
    for exe in /proc/[0-9]*/exe; do [ ! "$exe" -ef "${old}agent" ] || continue 2; done
    # The judge of a trial names its own runtime. A half-deleted runtime must not keep its name.
    [ "$old" = "${AGENT_KEPT_RUNTIME:-}/" ] || { mv "$old" "$tmp" && rm -rf "$tmp"; }
  done)
}

# The shell reads this block to its end before it runs it, because the file may be replaced meanwhile.
{
  case $0 in /*) AGENT_EXECUTABLE=$0 ;; *) AGENT_EXECUTABLE=$PWD/$0 ;; esac
  agent_read_arguments "$@"
  # The program ignores SIGUSR1, which must not kill it while it starts. A workload keeps the caller's disposition.
  [ "$_agent_command" = exec ] || trap '' USR1
  agent_hide_variables
  agent_find_runtime
  [ "$_agent_command" != exec ] || agent_note_caller
  # The runtime's own caches (parsed program, V8 code) halve the time of a start.
  DENO_DIR=$_agent_runtime/cache
  DENO_NO_UPDATE_CHECK=1
  # Where there is no Node.js, Deno would put its own `node` first on PATH, for workloads too.
  DENO_DISABLE_NODE_SHIM=1
  export AGENT_EXECUTABLE DENO_DIR DENO_NO_UPDATE_CHECK DENO_DISABLE_NODE_SHIM
  # Deno reads ~/.npmrc despite --no-npm, and does not start if it is invalid. src/agent.ts restores HOME.
  export "AGENT_CALLER_HOME=${HOME+=$HOME}" "HOME=$_agent_runtime"
  # Without these options, half the resident memory of a busy agent is garbage that is not collected yet.
  # The last one keeps the collector from going through a large heap after each 8 MB. It costs 2 MB.
  _agent_memory=--max-semi-space-size=1,--optimize-for-size,--heap-growing-percent=50
  set -- "$_agent_runtime/program/main.js" "$@"
  if [ "$_agent_command" = run ]; then
    # The cache of V8 code would save the agent 0.1 s once, and cost it 3 MB for months.
    set -- --no-code-cache "$@"
    # A worker runs most of its code too seldom to repay a compiler. That code would take 7 MB, and the compiler's
    # thread a third of the wake-ups. Hot code, such as that of a busy name server, is still optimized.
    _agent_memory=$_agent_memory,--no-sparkplug,--invocation-count-for-maglev=4000,--invocation-count-for-turbofan=30000
    # To wake other threads costs more than to collect 1 MB.
    _agent_memory=$_agent_memory,--no-parallel-scavenge,--no-concurrent-array-buffer-sweeping
    # With a young space of 1 MB, the leader of a large cluster would spend a third of its time on collecting garbage.
    # A manager optimizes its hot code early, and saves 5 MB by interpreting the rest.
    # A heap that grows by 25 % would save it 9 MB after work, and cost about a sixth of its requests by TLS.
    [ ! -d "${_agent_runtime%/runtime/*}/store" ] || _agent_memory=--max-semi-space-size=16,--heap-growing-percent=50,--no-sparkplug
    # One thread does nearly all the work. The C library's arenas for the others would keep 1 MB.
    export MALLOC_ARENA_MAX=1
    # For src/host/machine/heap_rest.ts.
    _agent_memory=--expose-gc,$_agent_memory
  fi
  set -- "$_agent_runtime/agent" run --allow-all --v8-flags="$_agent_memory" --unstable-no-legacy-abort --quiet --no-prompt --no-config --no-lock --no-remote --no-npm \
    --cached-only "$@"
  unset _agent_command _agent_state _agent_runtime _agent_memory
  exec "$@"
  exit 126
}
