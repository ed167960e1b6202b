# shellcheck shell=bash
# What every script begins with: sets $root, $cache and the environment of its commands, and defines `say` and `die`.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cache=${AGENT_CACHE:-${XDG_CACHE_HOME:-$(echo ~)/.cache}/agent}
# A login shell of a plain user has no sbin, where `ip` and `modprobe` are.
export PATH=$PATH:/usr/sbin:/sbin DENO_NO_UPDATE_CHECK=1
# Deno also writes colours into files and pipes.
[ -t 1 ] && [ -t 2 ] || export NO_COLOR=1
# With RUST_BACKTRACE, Deno would add its own stack to each error, such as that of a missing network.
export RUST_LIB_BACKTRACE=0

say() { printf '%s: %s\n' "${0##*/}" "$*" >&2; }
die() { say "$*"; exit 1; }

# Whether this user may write into the directory $1, or make it.
is_writable() {
  if [ -e "$1" ]; then [ -d "$1" ] && [ -w "$1" ]; else is_writable "$(dirname "$1")"; fi
}

# The checkout may be someone else's, or `sudo` may have made its dist.
is_writable "$root/dist" || export AGENT_DIST=${AGENT_DIST:-$cache/dist-$(sha256sum <<<"$root" | head -c 16)}
