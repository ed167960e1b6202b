// needs: root vxlan nft rules all-cpus by-name
// uses: postgres
/** `POSTGRES_RESTARTS` sets the number of random restarts, and `POSTGRES_SEED` their order. */
import assert from "node:assert/strict";
import { blocksOf, copyExample } from "../lab/cluster/examples.ts";
import { leaderOf } from "../lab/cluster/managers.ts";
import { startDockerd, stopDocker, unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Prng } from "../sim/raft/prng.ts";
import { IMAGE_ROOT, withRuntimeCluster } from "./runtimes.ts";

const RESTARTS = Number(Deno.env.get("POSTGRES_RESTARTS") ?? 100);
const PACKAGES = "postgresql-15+postgresql-client-15+libpq5+libxml2+libicu72";
const BIN = "/usr/lib/postgresql/15/bin";
const INSERT = "insert into log values (:'by')";

/** Hosts reach no registry, so the image has Debian's PostgreSQL, with the user and the paths of the official one. */
async function importPostgres(host) {
  const tree =
    (await unpackedTree("--program", PACKAGES, `${BIN.slice(1)}/postgres`)).split(BIN)[0];
  await host.sh(`set -e; cp -a ${IMAGE_ROOT} /var/lib/image; cd /var/lib/image
    lib=usr/lib/$(uname -m)-linux-gnu; mkdir -p $lib usr/share var/lib/postgresql/data var/run/postgresql
    cp -a ${tree}/usr/lib/postgresql usr/lib/; cp -a ${tree}/usr/share/postgresql usr/share/
    cp -aL --parents /usr/bin/perl /$lib/perl-base /usr/share/zoneinfo/UTC .
    LD_LIBRARY_PATH=${tree}/$lib ldd /usr/bin/perl .${BIN}/postgres .${BIN}/psql .${BIN}/initdb .${BIN}/pg_basebackup |
      grep -o '[[:space:]]/[^ ]*' | sort -u | while read -r file; do
        case $file in */ld-linux*) cp -L --parents $file . ;; *) cp -L $file $lib/ ;; esac
      done
    echo postgres:x:999:999::/var/lib/postgresql:/bin/sh >etc/passwd; echo postgres:x:999: >etc/group
    chmod -R a+rX usr; chown -R 999:999 var/lib/postgresql var/run/postgresql; chmod 1777 tmp
    tar -c . | docker import --change 'ENV PATH=${BIN}:/usr/bin:/bin PGDATA=/var/lib/postgresql/data' - postgres:15`);
}

Deno.test("the example of PostgreSQL", (t) =>
  withRuntimeCluster(3, async ({ hosts }, lab) => {
    const [first, second, app] = hosts;
    const [services, run, demote, promote] = blocksOf("examples/postgres/README.md");
    const begin = new Map();
    for (const host of hosts) {
      await startDockerd(host, "--live-restore");
      await importPostgres(host);
      await host.must("docker", "enable");
      begin.set(host, `${await copyExample(host, "postgres")}export PGPASSWORD=4711\n`);
    }
    const on = (host, script) => host.sh(begin.get(host) + script);
    await on(first, services);
    for (const host of hosts) {
      await waitFor("the network", () => host.sh("docker network inspect data"));
    }
    await on(first, `ROLE=primary\n${run}`);
    await waitFor("the primary to pass its check", async () => {
      const said = await first.must("service", "ls") +
        await first.sh(`docker logs pg-${first.name} 2>&1`);
      return /yes +ready/.test(said) || assert.fail(said);
    });
    await on(second, `ROLE=standby\n${run}`);

    const client = "--network data -e PGPASSWORD --user postgres postgres:15";
    await on(app, `docker run -d --name shell ${client} sleep 9999`);
    const sql = async (name, query) =>
      (await app.sh(`docker exec shell psql -h ${name} -Atc "${query}"`)).trim();
    await waitFor("the primary", () => sql("db", "create table log (by text)"));
    await waitFor("the standby", async () =>
      await sql("db-ro", "select pg_is_in_recovery()") === "t");
    // One connects for each write. The other keeps its connection until that breaks, and has no timeout.
    const writers = {
      fresh: `while :; do echo "${INSERT}" | psql -qh db -v by=fresh; sleep 0.05; done`,
      pool:
        `while :; do while echo "${INSERT};"; do sleep 0.1; done | psql -qh db -v by=pool; sleep 0.1; done`,
    };
    for (const [name, script] of Object.entries(writers)) {
      Deno.writeTextFileSync(app.lab.path(`/run/example/${name}.sh`), script);
      await on(
        app,
        `docker run -d --name ${name} -v /run/example:/example:ro ${client} sh /example/${name}.sh`,
      );
    }
    const count = async (by) =>
      Number(await sql("db", `select count(*) from log where by = '${by}'`));
    const writesAgain = async (by) => {
      const [before] = await waitFor("a primary", async () => [await count(by)]);
      await waitFor(`${by} to write`, async () =>
        await count(by) > before);
    };
    const assertNoneAtStandby = async () => {
      for (const name of Object.keys(writers)) {
        assert.doesNotMatch(await app.sh(`docker logs ${name} 2>&1`), /read-only transaction/);
      }
    };

    await t.step(`no write reaches the standby through ${RESTARTS} restarts`, async () => {
      const random = new Prng(Number(Deno.env.get("POSTGRES_SEED") ?? 72));
      const restart = async (host) => {
        await host.killAgent(random.pick(["KILL", "TERM"]));
        await host.restartAgent();
      };
      const kinds = [
        () => restart(random.pick(hosts)),
        async () => restart(await leaderOf(hosts)),
        async () => {
          // The next leader hears nothing of the stopped agent's replica.
          const both = new Set([random.pick([first, second]), await leaderOf(hosts)]);
          for (const host of both) await host.killAgent();
          for (const host of [...both].slice(1)) await host.restartAgent();
          await leaderOf(hosts.filter((host) => host !== [...both][0]));
          await [...both][0].restartAgent();
        },
        async () => {
          const host = random.pick([first, second]);
          await stopDocker(host, "TERM");
          await startDockerd(host, "--live-restore");
        },
      ];
      for (let left = RESTARTS; left > 0; left--) await random.pick(kinds)();
      for (const name of Object.keys(writers)) await writesAgain(name);
      await assertNoneAtStandby();
      const failed = (await app.sh("docker logs fresh 2>&1")).match(/^psql: error/gm)?.length ?? 0;
      console.log(
        `${await count("fresh")} new connections have written, and ${failed} have failed`,
      );
      assert.equal(await app.sh("docker logs pool 2>&1"), "", "the pool has kept its connection");
    });

    const timed = async (what, action) => {
      const beganMs = performance.now();
      await action();
      await writesAgain("pool");
      console.log(
        `the pool writes again ${
          ((performance.now() - beganMs) / 1000).toFixed(1)
        } s after ${what} began`,
      );
      await assertNoneAtStandby();
    };

    await t.step(
      "a pool follows a switchover, and the former primary follows the new one",
      async () => {
        await timed("the switchover", () => on(first, demote).then(() => on(second, promote)));
        const rows = await count("pool");
        await waitFor("the new standby", async () =>
          Number(
            await sql(
              "db-ro",
              "select count(*) from log where by = 'pool' and pg_is_in_recovery()",
            ),
          ) > rows);
      },
    );

    await t.step("a pool follows a promotion after a power cut", () =>
      timed("the power cut", async () => {
        await lab.underlay.exec("ip", "link", "set", second.lab.port, "down");
        await on(first, promote);
      }));
  }, { managers: 3 }));
