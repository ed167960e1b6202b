// needs: root netns vxlan esp nft by-name
// uses: 34d4bf0b
/** What someone who can break X25519 learns from a recorded loan, before, during and after an upgrade from 0.8.0. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import {
  addNamed,
  alone,
  KEPT,
  leaderKnowsAll,
  onDisk,
  reaches,
  setLine,
} from "../e2e/offline/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { agreementOf, loansIn, unmask } from "../lab/esp/loan_eavesdropper.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { MARKER } from "../lab/traffic/frames.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

const keptBy = (host) =>
  JSON.parse(Deno.readTextFileSync(host.lab.path(KEPT)).split("\n")[1]).projection;
/** The encrypted network and the transit keys on a host's disk. */
const keysOf = (host) => [...keptBy(host).networks, keptBy(host).transit ?? []].flat();

Deno.test("a recorded loan falls to a broken X25519 with 0.8.0, and no longer does", async (t) => {
  const old = await releasedProgram("34d4bf0b");
  await withHosts(3, async (lab, hosts) => {
    const [cloud, back, front] = hosts;
    const cluster = await MixedCluster.form(hosts, old, 1);
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    await cloud.createNetwork("vault", { encrypted: true });
    // An ingress port of an encrypted network needs the transit keys.
    const publish = [{ hostPort: 7001, port: 7, mode: "ingress" }];
    await back.addWorkload("stock", ["vault"], { name: "stock", publish });
    await reaches(await addNamed(front, "till", "vault"), "stock");

    /** The till is off while all its epochs retire, and then boots this program without a leader. Returns the loans that it gets. */
    async function weekend(program, meanwhile = () => {}) {
      await waitFor(
        "the keys on the till's disk",
        () => keysOf(front).filter(({ encryption }) => encryption.epochs.length > 0).length === 2,
      );
      await front.killAgent("TERM");
      const known = new Set(
        keysOf(front).flatMap(({ encryption }) => encryption.epochs.map(({ secret }) => secret)),
      );
      await powerCycle(lab, front);
      await meanwhile();
      await cluster.must(cloud, "settings", "set", "key-rotation-interval=5s", "epoch-limit=10s");
      await waitFor("the till's epochs to retire", async () => {
        // Only the run directory has a retirement at once.
        const kept = await back.sh("cat /run/agent/projection.json");
        return [...known].every((secret) => !kept.includes(secret));
      });
      await cluster.must(
        cloud,
        "settings",
        "set",
        "key-rotation-interval=default",
        "epoch-limit=default",
      );
      await setLine(cloud, "down");
      await alone(back);
      const wire = await Capture.start({ host: lab.underlay, device: "any" });
      cluster.boot(front, program);
      await alone(front);
      await reaches(await addNamed(front, "till", "vault"), "stock");
      await wire.sees(/ESP/);
      await wire.end();
      assert(!await wire.contains(MARKER));
      const loans = await Promise.all(
        loansIn(wire).map(async (loan) => {
          const agreed = await agreementOf(loan, back, front);
          const { epochs } = keysOf(back).find(({ id }) => id === loan.networkId).encryption;
          const { secret } = epochs.find(({ epoch }) => epoch === loan.epoch);
          const opens = async (label, material) =>
            await unmask(loan, keptBy(back), label, material) === secret;
          const lasting = keptBy(back).loanSecrets?.secrets.find(({ id }) => id === loan.networkId)
            .secret;
          assert(!await wire.contains(lasting ?? secret));
          const both = Buffer.from(lasting ?? "", "base64url").toString("hex") + agreed;
          return {
            networkId: loan.networkId,
            fallsToX25519: await opens("agent/loan/1", agreed) ||
              await opens("agent/loan/2", agreed),
            opensWithLoanSecret: lasting !== undefined && await opens("agent/loan/2", both),
          };
        }),
      );
      assert.deepEqual(
        loans.map(({ networkId }) => networkId).sort(),
        keysOf(back).map(({ id }) => id).sort(),
      );
      await setLine(cloud, "up");
      await leaderKnowsAll(back, front);
      return loans.map(({ networkId: _, ...outcome }) => outcome);
    }
    const classical = Array(2).fill({ fallsToX25519: true, opensWithLoanSecret: false });
    const hybrid = Array(2).fill({ fallsToX25519: false, opensWithLoanSecret: true });

    await step("with 0.8.0, it reveals the network's secret and the transit secret", async () => {
      assert.deepEqual(await weekend(old), classical);
    });
    await step("a host that has also missed the upgrade comes back", async () => {
      const upgrade = async () => {
        for (const host of [cloud, back]) await cluster.install(host, AGENT);
        await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
        await onDisk([back], "loanSecrets");
      };
      assert.deepEqual(await weekend(AGENT, upgrade), classical);
    });
    await step("once that host has reached a leader, the recording reveals nothing", async () => {
      await onDisk([front], "loanSecrets");
      assert.deepEqual(await weekend(AGENT), hybrid);
    });
    await step("a host that falls back to 0.8.0 comes back, and the doctor names it", async () => {
      assert.deepEqual(await weekend(old), classical);
      await cluster.hasReported(front, OWN_LEVEL - 1);
      assert.match((await cloud.agent("doctor")).stdout, new RegExp(`i keys .*${front.name}`));
      await cluster.install(front, AGENT);
      await onDisk([front], "loanSecrets");
    });
    await step("after a restore, the hosts use new loan secrets", async () => {
      const before = keptBy(back).loanSecrets.seedId;
      const { recoveryKey } = JSON.parse(await cloud.must("backup", "/run/nightly", "--json"));
      await cloud.killAgent();
      await cloud.must("leave", "--force");
      await cloud.sh(`AGENT_RECOVERY_KEY=${recoveryKey} ${AGENT} init --restore /run/nightly`);
      for (const host of [back, front]) {
        await waitFor(
          "new loan secrets",
          () => (keptBy(host).loanSecrets?.seedId ?? before) !== before,
        );
      }
      assert.deepEqual(await weekend(AGENT), hybrid);
    });
  });
});
