#!/bin/sh
# Usage: start.sh redis|sentinel
# Sentinel records each failover in the configuration files, so they are in the volumes and are written only once.
set -eu
file=/data/$1.conf

redis() {
  cat <<END
dir /data
appendonly yes
requirepass "$REDISCLI_AUTH"
masterauth "$REDISCLI_AUTH"
replica-announce-ip redis-$HOST
END
  [ "$HOST" = "$FIRST_HOST" ] || echo "replicaof redis-$FIRST_HOST 6379"
}

sentinel() {
  cat <<END
requirepass "$REDISCLI_AUTH"
sentinel resolve-hostnames yes
sentinel announce-hostnames yes
sentinel announce-ip sentinel-$HOST
sentinel monitor main redis-$FIRST_HOST 6379 2
sentinel auth-pass main "$REDISCLI_AUTH"
sentinel down-after-milliseconds main 5000
sentinel failover-timeout main 15000
END
}

if [ ! -f "$file" ]; then
  "$1" >"$file.new"
  sync "$file.new"
  mv "$file.new" "$file"
fi
[ "$1" = redis ] || exec redis-server "$file" --sentinel
exec redis-server "$file"
