// needs: root vxlan
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { MAX_KEY_LINKS } from "../../src/lib/ca/mod.ts";
import {
  agentCommand,
  Cluster,
  type ClusterHost,
  STATE_DIR,
  withHosts,
} from "../lab/cluster/cluster.ts";
import { leaderOf, stateOnDisk, voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import {
  authorityOf,
  IDENTITY,
  movedFrom,
  onlyPending,
  readFile,
  ROOTS,
} from "../pki/authority.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "a manager, a worker and an operator heal after two rotations, although the quorum needs that manager",
  sanitized,
  () =>
    withHosts(6, async (_lab, hosts) => {
      const [one, two, three, worker, removed, laptop] = hosts;
      assert(one && two && three && worker && removed && laptop);
      await Cluster.form(hosts.slice(0, 5), { managers: 3 });
      await voters(hosts, 3);
      const operator = (...args: string[]) =>
        laptop.lab.exec("env", "HOME=/run", ...agentCommand(...args));
      const [, login = ""] = /agent (login .*)/.exec(await one.must("operator", "add", "alice")) ??
        [];
      await operator(...login.split(" "));
      const first = readFile(one, ROOTS);
      await Promise.all([three, worker, removed].map((host) => host.killAgent()));
      await one.must("node", "rm", removed.name);
      for (let round = 0; round < 2; round++) {
        const before = readFile(one, ROOTS);
        await one.must("ca", "rotate");
        await onlyPending(one, three, worker);
        await waitFor("the advice", async () =>
          /agent ca give-up host3 host4/.test((await one.agent("doctor")).stdout));
        await one.must("ca", "give-up", three.name, worker.name);
        await movedFrom(before, [one, two]);
      }
      await one.killAgent();
      for (const host of [three, worker, removed]) {
        host.startAgent();
      }
      await movedFrom(first, [two, three, worker]);
      await onlyPending(two);
      await operator("ca", "status");
      await waitFor("the removed host to learn it", () =>
        /This node was removed/.test(removed.log(100)));
    }),
);

Deno.test(
  "a former manager cross-signs a root of its own: it wins only a host that reaches no true manager",
  sanitized,
  () =>
    withHosts(5, async (_lab, hosts) => {
      const [one, two, former, near, cutOff] = hosts;
      assert(one && two && former && near && cutOff);
      await Cluster.form(hosts, { managers: 3 });
      await voters(hosts, 3);
      const first = readFile(one, ROOTS);
      await Promise.all([former, near, cutOff].map((host) => host.killAgent()));
      await one.must("node", "rm", former.name);
      await onlyPending(one, near, cutOff);
      await one.must("ca", "give-up", near.name, cutOff.name);
      const root = await movedFrom(first, [one, two]);
      await beFalseAuthority(former, cutOff);

      // This host nearly always asks the former manager first.
      const record = JSON.parse(readFile(near, `${STATE_DIR}/node.json`));
      const entry = record.managers.find(({ address }: { address: string }) =>
        address.startsWith(former.address)
      );
      record.managers.push(...Array(20).fill(entry));
      Deno.writeTextFileSync(near.lab.path(`${STATE_DIR}/node.json`), JSON.stringify(record));
      near.startAgent();
      assert.equal(await movedFrom(first, [near]), root);

      for (const { address } of [one, two]) await cutOff.sh(`ip route add unreachable ${address}`);
      const identity = readFile(cutOff, IDENTITY);
      cutOff.startAgent();
      await waitFor("the host to be misled", () => readFile(cutOff, IDENTITY) !== identity);
      assert(readFile(cutOff, ROOTS).includes(first), "an unconfirmed leader takes no root away");
      for (const { address } of [one, two]) await cutOff.sh(`ip route del unreachable ${address}`);
      const [{ pin = "" } = {}] = (await authorityOf(one)).roots;
      await cutOff.must("follow", (await leaderOf([one, two])).address, "--root", pin);
      assert.equal(await movedFrom(first, [cutOff]), root);
    }),
);

async function beFalseAuthority(former: ClusterHost, worker: ClusterHost): Promise<void> {
  const state = await stateOnDisk(former);
  const { clusterId, authority } = state;
  const [ownId, workerId] = [former, worker].map(({ name }) => state.nodeByName(name)?.id);
  const [key] = readFile(former, IDENTITY).split("-----BEGIN CERT");
  Deno.writeTextFileSync(
    former.lab.path("/run/kept"),
    JSON.stringify({ clusterId, authority, key, ownId, workerId }),
  );
  const script = fileURLToPath(new URL("../pki/false_authority.ts", import.meta.url));
  former.start([Deno.execPath(), "run", "--allow-all", "--no-check", script, "/run/kept"], {
    output: "null",
  });
  await waitFor("the false authority to listen", () => readFile(former, "/run/listening"));
}

/** Makes a backup, runs `change`, and restores the backup on a fresh host. `follow` gets the new `agent ca status`. */
function withOldBackup(
  change: readonly string[],
  follow: (worker: ClusterHost, address: string, said: string) => Promise<unknown>,
): Promise<void> {
  return withHosts(4, async (_lab, [one, worker, other, fresh]) => {
    assert(one && worker && other && fresh);
    await Cluster.form([one, worker, other]);
    await one.createNetwork("red");
    const to = await worker.addWorkload("to", ["red"]);
    const from = await other.addWorkload("from", ["red"]);
    const key = (await one.must("backup", "/run/backup")).trim();
    const pinger = await Pinger.start(from, to.ip);
    await one.must(...change);
    await movedFrom("", [one, worker, other]);
    await one.killAgent();
    Deno.writeFileSync(
      fresh.lab.path("/run/backup"),
      Deno.readFileSync(one.lab.path("/run/backup")),
    );
    const restore = agentCommand("init", "--restore", "/run/backup");
    await fresh.lab.exec("env", `AGENT_RECOVERY_KEY=${key}`, ...restore);
    const said = await fresh.must("ca", "status");
    for (const host of [worker, other]) await follow(host, fresh.address, said);
    const restored = await movedFrom("", [fresh, worker, other]);
    await fresh.must("ca", "rotate", "--wait");
    await movedFrom(restored, [fresh, worker, other]);
    assert.deepEqual((await pinger.stop()).lost, []);
  });
}

Deno.test(
  "hosts follow a backup from before their renewal",
  sanitized,
  () => withOldBackup(["ca", "renew"], (worker, address) => worker.must("follow", address)),
);

Deno.test(
  "hosts follow a backup from before a rotation only if a person names its root",
  sanitized,
  () =>
    withOldBackup(["ca", "rotate", "--wait"], async (worker, address, said) => {
      const roots = readFile(worker, ROOTS);
      assert.match((await worker.agent("follow", address)).stderr, /--root PIN/);
      const wrong = await worker.agent("follow", address, "--root", "a".repeat(52));
      assert.notEqual(wrong.status, 0);
      assert.match(wrong.stderr, /Use the first pin from `agent ca status`/);
      assert.equal(readFile(worker, ROOTS), roots);
      await worker.must("follow", address, "--root", /Root 0 +(\w+)/.exec(said)?.[1] ?? "");
    }),
);

Deno.test(
  "a manager and a worker heal when the managers' links no longer reach back to them",
  sanitized,
  () =>
    withHosts(4, async (_lab, hosts) => {
      const [one, two, three, worker] = hosts;
      assert(one && two && three && worker);
      await Cluster.form(hosts, { managers: 3 });
      await voters(hosts, 3);
      const first = readFile(one, ROOTS);
      await Promise.all([three, worker].map((host) => host.killAgent()));
      for (const change of ["renew", "rotate"]) {
        await one.socket.post(`/v1/ca/${change}`, {});
        await onlyPending(one, three, worker);
      }
      const path = `${STATE_DIR}/tls/key_links.txt`;
      for (const host of [one, two]) {
        const newest = readFile(host, path).trim().split("\n").at(-1);
        Deno.writeTextFileSync(host.lab.path(path), `${newest}\n`.repeat(MAX_KEY_LINKS));
      }
      for (const host of [three, worker]) host.startAgent();
      await movedFrom(first, hosts);
      await one.killAgent();
      await three.createNetwork("later");
    }),
);
