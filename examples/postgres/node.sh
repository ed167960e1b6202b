#!/bin/sh
# Starts PostgreSQL, and the server for the checks. The argument, primary or standby, counts only for an empty volume.
set -eu
if [ ! -s "$PGDATA/PG_VERSION" ] && [ "$1" = primary ]; then
  echo "$PGPASSWORD" >/tmp/password
  initdb --auth=scram-sha-256 --pwfile=/tmp/password
  rm /tmp/password
  printf 'host %s all all scram-sha-256\n' all replication >>"$PGDATA/pg_hba.conf"
elif [ ! -s "$PGDATA/PG_VERSION" ]; then
  until pg_basebackup --host db --pgdata "$PGDATA" --checkpoint fast; do sleep 1; done
  chmod 700 "$PGDATA"
  touch "$PGDATA/standby.signal"
fi
perl /example/role.pl &
exec postgres -c 'listen_addresses=*' -c primary_conninfo=host=db
