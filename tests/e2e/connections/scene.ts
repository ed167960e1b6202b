/**
 * Two members with the network `shop`, and a machine that stands for the outside. Clients and servers are busybox's `nc`, which
 * every guest has, and each server answers with the number of bytes that it has read.
 */
import assert from "node:assert/strict";
import { Cluster } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

export const OUTSIDE = "203.0.113.10";

/** A shell line that serves these ports until it is killed. */
export const serving = (...ports) =>
  `${ports.map((port) => `busybox nc -ll -p ${port} -e busybox wc -c &`).join(" ")} wait`;

export class Scene {
  /** What the clients have done, by `FROM TO PORT`. */
  #pushed = new Map();
  #bytes = 0;
  #marks = 0;
  /** Gives a further machine the programs of the others. */
  prepare = async (_machine) => {};

  constructor(lab, [one, two, outside]) {
    Object.assign(this, { lab, one, two, outside });
  }

  /** `one` is the manager. */
  static async make(lab, hosts, ...options) {
    const scene = new Scene(lab, hosts);
    const { one, two, outside } = scene;
    await outside.sh(`ip address add ${OUTSIDE}/24 dev lo`);
    outside.start(["sh", "-c", serving(9000)], { output: "null" });
    for (const host of [one, two]) await scene.route(host);
    await Cluster.form([one, two]);
    await one.must("network", "create", "shop", "--subnet", "10.64.0.0/24", ...options);
    return scene;
  }

  route(host) {
    return host.sh(`ip route replace default via ${this.outside.address}`);
  }

  /** Runs commands on the manager, and resolves when the kernels of both hosts have the result. */
  async change(...commands) {
    for (const command of commands) await this.one.must(...command.split(" "));
    if (this.#marks++ === 0) await this.one.must("network", "create", "marks", "--internal");
    // An attachment is answered only when its projection, and so all before it, is in the kernel.
    for (const host of [this.one, this.two]) {
      await host.addWorkload(`mark${this.#marks}-${host.name}`, ["marks"]);
    }
  }

  /** Adds a named namespace that serves these ports. Its `run` is the start of a shell line. */
  async add(host, name, options = "", ports = []) {
    await host.must(
      "netns",
      "add",
      name,
      "shop",
      "--name",
      name,
      ...options.split(" ").filter(Boolean),
    );
    const run = `ip netns exec ${name}`;
    if (ports.length > 0) {
      host.start(["sh", "-c", `exec ${run} sh -c '${serving(...ports)}'`], { output: "null" });
      await this.listening(host, run, ports);
    }
    return { host, run, enter: run, ip: await this.ipOf(name) };
  }

  listening(host, run, ports) {
    const count = `${run} busybox netstat -ltn | grep -c LISTEN`;
    return waitFor("the servers", async () => Number(await host.sh(count)) >= ports.length, 60_000);
  }

  async ipOf(name) {
    const listed = JSON.parse(await this.one.must("endpoint", "ls", "--json"));
    return (listed.items ?? listed).find((one) => one.name === name).ip;
  }

  /** Makes connections that each send a size of their own, and notes the row that they belong to. */
  async push(row, { host, run = "" }, address, port, connections = 1) {
    const size = this.#bytes += 3_000;
    const line = `for _ in $(busybox seq ${connections}); do
      busybox head -c ${size} /dev/zero | busybox nc -w 20 ${address} ${port}; done`;
    const counts = (await host.sh(`${run} sh -c '${line}'`)).trim().split(/\s+/).map(Number);
    assert.deepEqual(
      counts,
      Array(connections).fill(size),
      `the server of "${row}" has read it all`,
    );
    const before = this.#pushed.get(row) ?? { connections: 0, bytes: 0 };
    this.#pushed.set(row, {
      connections: before.connections + connections,
      bytes: before.bytes + connections * size,
    });
  }

  /** The answer of `agent connections shop`, whose rows also have a `key`: `FROM TO PORT`. */
  async search(...options) {
    const found = JSON.parse(await this.one.must("connections", "shop", "--json", ...options));
    const label = ({ name, addresses, candidates }) =>
      candidates?.join("|") ?? name ?? addresses[0];
    const items = found.items.map((row) => ({
      ...row,
      key: `${label(row.from)} ${label(row.to)} ${row.port ?? "-"}/${row.protocol}`,
    }));
    return {
      ...found,
      items,
      row: (key, verdict = "allowed") =>
        items.find((one) => one.key === key && one.verdict === verdict),
    };
  }

  /** Asserts that the log has each pushed connection once with its bytes, and no other new TCP connection. */
  async assertLogged({ except = /^$/ } = {}) {
    const found = await this.search("--since", "1h");
    const rows = found.items.filter(({ protocol, verdict, connections, key }) =>
      protocol === "tcp" && verdict === "allowed" && connections > 0 && !except.test(key)
    );
    assert.deepEqual(
      rows.map(({ key, connections }) => `${key}: ${connections}`).sort(),
      [...this.#pushed].map(([key, { connections }]) => `${key}: ${connections}`).sort(),
    );
    for (const { key, sentBytes, receivedBytes } of rows) {
      const { bytes, connections } = this.#pushed.get(key);
      // Headers and retransmissions add some bytes. A second count would double them.
      assert.ok(sentBytes > bytes && sentBytes < 1.5 * bytes, `${key}: ${sentBytes} for ${bytes}`);
      assert.ok(
        receivedBytes > 100 * connections && receivedBytes < bytes / 2,
        `${key}: ${receivedBytes}`,
      );
    }
    assert.deepEqual(found.unanswered, []);
    return found;
  }
}
