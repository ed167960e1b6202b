/** A manager and two hosts of a shop that lend each other epochs, watched by someone who can break X25519. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { addNamed, alone, KEPT, leaderKnowsAll, reaches, setLine } from "../e2e/offline/scene.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { agreementOf, loansIn, unmask } from "../lab/esp/loan_eavesdropper.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { MARKER } from "../lab/traffic/frames.ts";
import { MixedCluster } from "./rolling.ts";

export const keptBy = (host) =>
  JSON.parse(Deno.readTextFileSync(host.lab.path(KEPT)).split("\n")[1]).projection;

/** The encrypted network and the transit keys on a host's disk. */
const keysOf = (host) => [...keptBy(host).networks, keptBy(host).transit ?? []].flat();

/** The values of the loan chains on a host's disk. */
export const chainsOf = (host) =>
  keysOf(host).flatMap(({ encryption }) =>
    encryption.epochs.flatMap((one) => one.loanSecret ?? [])
  );

/** The static loan secrets on a host's disk. */
export const staticSecretsOf = (host) =>
  keptBy(host).loanSecrets?.secrets.map(({ secret }) => secret) ?? [];

export class LoanScene {
  /** The loans of the last weekend, each with what someone who has broken X25519 needs to try a secret on it. */
  #recorded = [];

  static async form(lab, hosts, program) {
    const [cloud, back] = hosts;
    const cluster = await MixedCluster.form(hosts, program, 1);
    await cloud.createNetwork("vault", { encrypted: true });
    // An ingress port of an encrypted network needs the transit keys.
    const publish = [{ hostPort: 7001, port: 7, mode: "ingress" }];
    await back.addWorkload("stock", ["vault"], { name: "stock", publish });
    await reaches(await addNamed(hosts[2], "till", "vault"), "stock");
    return Object.assign(new LoanScene(), { lab, cluster, cloud, hosts });
  }

  /** Rotates the keys until a host has none of the epochs that are on the disk of `earlier`. */
  async rotatePast(earlier, host) {
    const set = (interval, limit) =>
      this.cluster.must(
        this.cloud,
        "settings",
        "set",
        `key-rotation-interval=${interval}`,
        `epoch-limit=${limit}`,
      );
    const known = keysOf(earlier).flatMap(({ encryption }) =>
      encryption.epochs.map(({ secret }) => secret)
    );
    await set("5s", "10s");
    await waitFor("the epochs to retire", async () => {
      // Only the run directory has a retirement at once.
      const kept = await host.sh("cat /run/agent/projection.json");
      return known.every((secret) => !kept.includes(secret));
    });
    await set("default", "default");
  }

  /** A host is off while all its epochs retire, and then boots this program without a leader. Returns the capture of that. */
  async bootLate(borrower, lender, program, meanwhile = () => {}) {
    await waitFor(
      "the keys on the borrower's disk",
      () => keysOf(borrower).filter(({ encryption }) => encryption.epochs.length > 0).length === 2,
    );
    await borrower.killAgent("TERM");
    await powerCycle(this.lab, borrower);
    await meanwhile();
    await this.rotatePast(borrower, lender);
    await setLine(this.cloud, "down");
    await alone(lender);
    const wire = await Capture.start({ host: this.lab.underlay, device: "any" });
    this.cluster.boot(borrower, program);
    await alone(borrower);
    return wire;
  }

  /** The till's host borrows the network's epoch and the transit epoch. Returns what opens both: `X25519`, `static` or `chain`. */
  async weekend(program, meanwhile) {
    const [, lender, borrower] = this.hosts;
    const wire = await this.bootLate(borrower, lender, program, meanwhile);
    await reaches(await addNamed(borrower, "till", "vault"), "stock");
    await wire.sees(/ESP/);
    await wire.end();
    for (const secret of [MARKER, ...chainsOf(lender), ...staticSecretsOf(lender)]) {
      assert(!await wire.contains(secret));
    }
    const realm = keptBy(lender);
    this.#recorded = await Promise.all(
      loansIn(wire).map(async (loan) => {
        const { epochs } = keysOf(lender).find(({ id }) => id === loan.networkId).encryption;
        const { secret } = epochs.find(({ epoch }) => epoch === loan.epoch);
        return { loan, realm, secret, agreed: await agreementOf(loan, lender, borrower) };
      }),
    );
    assert.deepEqual(
      this.#recorded.map(({ loan }) => loan.networkId).sort(),
      keysOf(lender).map(({ id }) => id).sort(),
    );
    const opened = {
      X25519: await this.openedBy([""]),
      static: await this.openedBy(staticSecretsOf(lender)),
      chain: await this.openedBy(chainsOf(lender)),
    };
    await this.reconnect();
    assert.deepEqual(Object.values(opened).sort(), [0, 0, 2], JSON.stringify(opened));
    return Object.keys(opened).find((form) => opened[form] > 0);
  }

  /** The number of the last weekend's loans that one of these secrets opens, together with the X25519 agreement. */
  async openedBy(secrets) {
    const opened = new Set();
    for (const { loan, realm, secret, agreed } of this.#recorded) {
      for (const known of secrets) {
        const material = Buffer.from(known, "base64url").toString("hex") + agreed;
        const label = known === "" ? "agent/loan/1" : "agent/loan/2";
        if (await unmask(loan, realm, label, material) === secret) opened.add(loan);
      }
    }
    return opened.size;
  }

  async reconnect() {
    await setLine(this.cloud, "up");
    await leaderKnowsAll(...this.hosts.slice(1));
  }

  /** Checks that the program that a host runs shows none of these secrets, which its disk has. */
  async assertHidden(host, secrets) {
    const shown = JSON.stringify(await host.socket.get("/v1/self/projection"));
    assert(secrets.length > 0 && shown.includes('"vault"'));
    assert.deepEqual(secrets.filter((secret) => shown.includes(secret)), []);
  }
}
