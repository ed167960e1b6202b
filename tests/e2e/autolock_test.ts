// needs: root vxlan by-name
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { DatabaseSync } from "node:sqlite";
import { createDecipheriv, hkdfSync } from "node:crypto";
import { decodeBase64url } from "../../src/base/mod.ts";
import { newUnlockKey } from "../../src/lib/autolock/mod.ts";
import { systemRandom } from "../../src/lib/sys/mod.ts";
import { openBackup, parseRecoveryKey } from "../../src/manager/cluster/mod.ts";
import type {
  AuthorityView,
  BackupView,
  ManagersView,
  NetworkView,
} from "../../src/protocol/schema/mod.ts";
import { AGENT, Cluster, type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { voters } from "../lab/cluster/managers.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** All that a thief reads in a copy of the log with this data key. GCM without its tag is CTR. */
async function steal(host: ClusterHost, dataKey: Uint8Array): Promise<string> {
  const copy = await Deno.makeTempDir({ prefix: "agent-stolen-" });
  try {
    for (const name of ["log.db", "log.db-wal"]) {
      Deno.writeFileSync(
        `${copy}/${name}`,
        Deno.readFileSync(host.lab.path(`${STATE_DIR}/store/${name}`)),
      );
    }
    const database = new DatabaseSync(`${copy}/log.db`);
    const rows = database.prepare(
      "SELECT sealed FROM entry UNION ALL SELECT sealed FROM snapshot_part",
    ).all();
    database.close();
    return rows.map(({ sealed }) => {
      assert(sealed instanceof Uint8Array);
      const key = new Uint8Array(
        hkdfSync("sha256", dataKey, sealed.slice(0, 16), "agent/seal/1", 32),
      );
      const counter = Buffer.from([...sealed.subarray(16, 28), 0, 0, 0, 2]);
      return createDecipheriv("aes-256-ctr", key, counter).update(sealed.subarray(28)).toString(
        "latin1",
      );
    }).join("");
  } finally {
    Deno.removeSync(copy, { recursive: true });
  }
}

/** Names of the files with a readable key. */
function openKeys(host: ClusterHost): Promise<string> {
  return host.sh(`cd ${STATE_DIR}; ls store*/data.key* 2>/dev/null;
    grep -rlE --exclude-dir='runtime*' 'PRIVATE KEY|AGTKEY' .; true`);
}

async function rootKeyOf(host: ClusterHost): Promise<string> {
  const { file, key } = await host.socket.post<BackupView>("/v1/cluster/backup", {});
  const state = await openBackup(decodeBase64url(file), parseRecoveryKey(key), systemRandom);
  return state.authority.rootKey;
}

/** Waits until all disks follow the setting, and only a root after this one is trusted. Returns its number. */
function settled(host: ClusterHost, after: number): Promise<number> {
  return waitFor("locked disks and a new root", async () => {
    const { autolock } = await host.socket.get<ManagersView>("/v1/managers");
    const { rootNumber, rotation } = await host.socket.get<AuthorityView>("/v1/ca/status");
    return autolock?.pending.length === 0 && rotation === "none" && rootNumber > after &&
      rootNumber;
  });
}

async function startLocked(host: ClusterHost): Promise<void> {
  host.startAgent();
  await waitFor(
    "the lock",
    async () => (await host.socket.request("GET", "/v1/self")).status === 503,
  );
}

function withKey(host: ClusterHost, key: string, line: string): Promise<string> {
  return host.sh(`echo ${key} | ${AGENT} ${line}`);
}

Deno.test("autolock", (t) =>
  withHosts(4, async (lab, hosts) => {
    const cluster = await Cluster.form(hosts, { managers: 3 });
    const [one, two, three, four] = [
      cluster.host(1),
      cluster.host(2),
      cluster.host(3),
      cluster.host(4),
    ];
    const managers = [one, two, three];
    const names = async (host: ClusterHost) =>
      (await host.list<NetworkView>("networks")).map(({ name }) => name);
    await voters(managers, 3);
    const oldDataKey = Deno.readFileSync(three.lab.path(`${STATE_DIR}/store/data.key`));
    await three.sh(`cp ${STATE_DIR}/tls/identity.pem /run/stolen.pem`);
    const askAsThief = () =>
      three.sh(
        `printf 'GET /readyz HTTP/1.1\\r\\nHost: a\\r\\nConnection: close\\r\\n\\r\\n' |
        openssl s_client -quiet -cert /run/stolen.pem -connect ${one.address}:7443 | head -1`,
      );
    let [key, root] = ["", 0];

    await t.step("without it, a disk has the cluster", async () => {
      assert((await steal(three, oldDataKey)).includes(await rootKeyOf(one)));
      assert.match(await askAsThief(), /200|421/);
      assert.match(await openKeys(three), /data.key\n.*identity.pem/);
    });

    await t.step("a manager that is off is named, and locks its disk when it is back", async () => {
      await three.killAgent();
      const { status, stdout, stderr } = await two.agent("autolock", "enable");
      assert.equal(status, 5, stderr);
      assert.match(stderr, /Still pending on .*host3/);
      key = stdout.trim();
      await three.restartAgent();
      root = await settled(one, root);
      await one.createNetwork("kept");
    });

    await t.step(
      "a locked disk gives nothing, even with the keys that were on it before",
      async () => {
        for (const host of managers) assert.equal(await openKeys(host), "", host.name);
        assert(!(await steal(three, oldDataKey)).includes(await rootKeyOf(one)));
        assert.doesNotMatch(await askAsThief(), /200|421/);
      },
    );

    await t.step("after a power cut of all managers, only the key brings them back", async () => {
      for (const host of managers) await powerCycle(lab, host);
      await Promise.all(managers.map(startLocked));
      for (const command of ["status", "doctor"]) {
        const { status, stdout, stderr } = await one.agent(command);
        assert.equal(status, 4);
        assert.match(
          stdout + stderr,
          new RegExp(`^.*is locked.*agent unlock.*${key.slice(-8)}.*\n$`),
        );
      }
      await one.must("netns", "rm", "stopped");
      await assert.rejects(
        withKey(one, newUnlockKey(systemRandom).text, "unlock"),
        /Wrong unlock key/,
      );
      await Promise.all(managers.map((host) => withKey(host, key, "unlock")));
      await Promise.all(hosts.map((host) => host.ready()));
      assert.deepEqual(await names(three), ["kept"]);
    });

    await t.step(
      "a promoted host locks its disk, and a demoted one starts without the key",
      async () => {
        await one.must("node", "promote", "host4");
        root = await settled(one, root);
        assert.equal(await openKeys(four), "");
        await voters(hosts, 4);
        await one.must("node", "demote", "host4");
        root = await settled(one, root);
        await waitFor(
          "a worker's files",
          async () => await openKeys(four) === "./tls/identity.pem\n",
        );
        await four.killAgent();
        await four.restartAgent();
      },
    );

    await t.step("a recovery needs the newest key, and stays locked", async () => {
      const old = key;
      key = (await one.agent("autolock", "rotate")).stdout.trim();
      await settled(one, root);
      await Promise.all(managers.map((host) => host.killAgent()));
      await assert.rejects(withKey(one, old, "init --recover"), /Wrong unlock key/);
      await withKey(one, key, "init --recover");
      assert.deepEqual(await names(one), ["kept"]);
      assert.equal(await openKeys(one), "");
    });

    await t.step("a backup opens without the unlock key, and its new manager locks", async () => {
      const backup = await one.socket.post<BackupView>("/v1/cluster/backup", {});
      await one.killAgent();
      await startLocked(two);
      await two.must("leave", "--force");
      Deno.writeFileSync(two.lab.path("/run/backup"), decodeBase64url(backup.file));
      assert.match(
        await withKey(two, backup.key, "init --restore /run/backup"),
        /Autolock stays on/,
      );
      assert.equal(await openKeys(two), "");
    });

    await t.step("when it is disabled, a manager starts by itself", async () => {
      await two.must("autolock", "disable");
      await two.killAgent();
      await two.restartAgent();
      assert.deepEqual(await names(two), ["kept"]);
    });
  }));
