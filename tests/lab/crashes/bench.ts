// uses: gcc
/**
 * A manager and a box that start from stored disks. One run records both disks after each of the box's writes, and each such
 * crash point can then be booted. A crash point keeps unsynced data; tests/service/power_cuts_test.ts loses it.
 */
import assert from "node:assert/strict";
import { AGENT, ClusterHost, STATE_DIR } from "../cluster/cluster.ts";
import { replaceBootId } from "../cluster/power.ts";
import { TestLab } from "../hosts.ts";
import { changesBetween, readDisk, writeDisk } from "./disk.ts";

const BOX_DISK = [STATE_DIR, "/usr/local", "/etc/systemd/system"];
/** Logs, caches, workloads, and files that are still growing. A crash point includes them, but their writes create none. */
const UNWATCHED =
  /\/(lock|agent\.log|attachments\.db.*|projection\..*|subnets\.json|encryption-pins\.json|share|runtime\/.+\/.+)$|\.(new|part)$/;

class Bench {
  constructor(readonly manager, readonly box) {}

  /** The output of the box's units since its boot. */
  journal() {
    return Deno.readTextFileSync(this.box.lab.path("/run/journal"));
  }

  /** The box's identity, keys, units, trial log and programs. */
  watchedFiles() {
    return readDisk(this.box, BOX_DISK, UNWATCHED);
  }

  /** Both disks. The manager's is read second, so it has everything that the box has been told. */
  async snapshot() {
    const box = readDisk(this.box, BOX_DISK);
    const pid = this.manager.agentPid();
    await this.manager.sh(`kill -STOP ${pid}`);
    const manager = readDisk(this.manager, [STATE_DIR], /\/runtime/);
    await this.manager.sh(`kill -CONT ${pid}`);
    return { box, manager };
  }

  async boot() {
    await this.box.sh("systemctl boot");
  }

  /** Boots the box, and returns its crash points until `work` resolves. The last one is the final state. */
  async record(work) {
    const { box } = this;
    await box.sh(`mkfifo /run/go && gcc -o /run/write_gate '${import.meta.dirname}/write_gate.c'`);
    using go = Deno.openSync(box.lab.path("/run/go"), { read: true, write: true });
    const points = [];
    let files = this.watchedFiles();
    const notePoint = async () => {
      const changes = changesBetween(files, files = this.watchedFiles());
      if (changes.length > 0) points.push({ changes, ...await this.snapshot() });
    };
    const gate = box.start([
      "sh",
      "-c",
      "exec /run/write_gate /run/go systemctl boot 2>>/run/journal",
    ]);
    await gate.stderr.cancel();
    const calls = gate.stdout.getReader();
    const watching = (async () => {
      while (!(await calls.read()).done) {
        await notePoint();
        go.writeSync(new Uint8Array(1));
      }
    })();
    try {
      await Promise.race([work(), watching.then(() => assert.fail("write_gate has exited"))]);
    } finally {
      await calls.cancel();
      await watching;
    }
    await notePoint();
    return points;
  }
}

/** Runs a test with the disks of a snapshot, or with empty ones. A restored manager is ready, and the box has not booted. */
export async function withBench(disks, test) {
  const lab = await TestLab.start();
  const hosts = [];
  try {
    for (const name of ["cloud", "box"]) {
      const address = `192.0.2.${hosts.length + 1}/24`;
      const host = new ClusterHost(await lab.addHost(name, { address, nameServer: "192.0.2.53" }));
      hosts.push(host);
      await replaceBootId(host);
    }
    const [manager, box] = hosts;
    await box.sh(
      `set -e; mkdir -p /run/systemd/system /run/systemd/active /run/tools; : >/run/journal
      cp '${import.meta.dirname}/systemctl.sh' /run/tools/systemctl
      mount -t overlay -o lowerdir=/run/tools:/usr/bin none /usr/bin
      for path in ${BOX_DISK.join(" ")}; do mount -t tmpfs -o mode=755 none $path; done`,
    );
    if (disks !== null) {
      await Promise.all([writeDisk(manager, disks.manager), writeDisk(box, disks.box)]);
      // In the background, because nsenter would stop along with its child at each snapshot.
      await manager.sh(`${AGENT} run >>${STATE_DIR}/agent.log 2>&1 </dev/null &`);
      await manager.ready();
    }
    const bench = new Bench(manager, box);
    return await test(bench).catch((cause) => {
      const lines = bench.journal().split("\n").slice(-12).map((line) => line.slice(0, 300));
      throw new Error([cause.message, ...lines].join("\n  | "), { cause });
    });
  } finally {
    await lab.close();
    await Promise.all(hosts.map((host) => host.ended()));
  }
}
