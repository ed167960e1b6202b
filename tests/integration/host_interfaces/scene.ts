import assert from "node:assert/strict";
import { encodeUtf8 } from "../../../src/base/mod.ts";
import { inNamespace, openNamespace } from "../../../src/lib/sys/mod.ts";
import type { OpenPorts } from "../../../src/model/mod.ts";
import { attempt, type Lab, type LabEndpoint, overlayTest, run } from "../overlay/overlay_lab.ts";

/** Host 3 has no agent. It is the outside, and the router of the others. */
export const OUTSIDE = "192.0.2.3";

/** What {@linkcode Scene.ask} gives when there is no answer. */
export const CLOSED = "closed";

/** A host's own endpoint on the network `network`. */
export function ofHost(
  network: string,
  host: number,
  more: { readonly openPorts?: readonly OpenPorts[]; readonly hasPods?: boolean } = {},
): LabEndpoint {
  const target = { kind: "host", openPorts: [], hasPods: false, ...more } as const;
  return { host, number: 100 + host, interfaceName: `ag-${network}`, target };
}

/** Three hosts. A place is the number of a host, or the name of any other namespace. */
export class Scene {
  readonly lab: Lab;
  readonly #listeners: Deno.Listener[] = [];
  readonly #serving: Promise<void>[] = [];

  constructor(lab: Lab) {
    this.lab = lab;
  }

  namespace(place: number | string): string {
    return typeof place === "number" ? this.lab.host(place) : this.lab.workload(place);
  }

  sh(place: number | string, script: string): Promise<string> {
    return this.lab.in(this.namespace(place), `bash -ec '${script}'`);
  }

  /** Makes namespaces that answer at port 80. */
  async add(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      await this.lab.addWorkload(name);
      await this.sh(name, "ip link set lo up");
      this.serve(name, 80);
    }
  }

  /** Makes a machine that is no endpoint, at a new interface of a host. It has the router as its default route. */
  async plug(
    name: string,
    host: number,
    link: string,
    address: string,
    router?: string,
  ): Promise<void> {
    await this.add(name);
    await this.sh(
      host,
      `ip link add ${link} up type veth peer name eth0 netns ${this.namespace(name)}`,
    );
    await this.sh(name, `ip address add ${address}/24 dev eth0; ip link set eth0 up`);
    if (router !== undefined) await this.sh(name, `ip route add default via ${router}`);
  }

  /** Answers each connection with the client's address. */
  serve(place: number | string, ...ports: readonly number[]): void {
    const namespace = openNamespace(`/run/netns/${this.namespace(place)}`);
    for (const port of ports) {
      const listener = inNamespace(namespace, () => Deno.listen({ hostname: "0.0.0.0", port }));
      this.#listeners.push(listener);
      this.#serving.push(answer(listener));
    }
    namespace.close();
  }

  /** The address that the server has seen, or {@linkcode CLOSED}. */
  async ask(place: number | string, address: string, port = 80): Promise<string> {
    return await this.#connect(place, address, port, 20);
  }

  /** The same with little patience, where no answer is expected. */
  async knock(place: number | string, address: string, port = 80): Promise<string> {
    return await this.#connect(place, address, port, 0.3);
  }

  /** Sends datagrams to `ADDRESS/PORT`s, whether they can leave or not. */
  async send(place: number | string, ...targets: readonly string[]): Promise<void> {
    const sends = targets.map((target) => `echo x >/dev/udp/${target}`).join("; ");
    await attempt(`ip netns exec ${this.namespace(place)} bash -c '${sends}'`);
  }

  /** The datagrams to ports 9 and 19999 that leave host 1 for the outside during `action`. */
  async leaving(action: () => Promise<void>): Promise<readonly string[]> {
    const filter =
      "udp and not dst host 192.0.2.2 and (dst port 7 or dst port 9 or dst port 19999) and not src host 192.0.2.2";
    const text = await this.lab.capture(1, filter, /\.7: /, async () => {
      await action();
      await this.send(1, `${OUTSIDE}/7`);
    });
    return [...text.matchAll(/IP (\S+)\.\d+ > (\S+)\.(9|19999): /g)]
      .map(([, from, to, port]) => `${from} > ${to}:${port}`);
  }

  /** How many datagrams have arrived at ports where nothing listens. */
  async strays(place: number | string): Promise<number> {
    return Number(
      (await this.sh(place, "nstat -asz UdpNoPorts")).match(/UdpNoPorts +(\d+)/)?.[1] ??
        assert.fail("no counter"),
    );
  }

  /** All that the agent may change in a host. */
  state(host: number): Promise<string> {
    const forwarding = "grep . /proc/sys/net/ipv4/conf/*/forwarding";
    return this.sh(
      host,
      `ip -4 route; ip -4 -br address | sed s/@if[0-9]*//; nft -s list ruleset; ${forwarding}`,
    );
  }

  async close(): Promise<void> {
    for (const listener of this.#listeners) listener.close();
    await Promise.all(this.#serving);
  }

  async #connect(
    place: number | string,
    address: string,
    port: number,
    seconds: number,
  ): Promise<string> {
    const command = `timeout ${seconds} bash -c 'cat </dev/tcp/${address}/${port}'`;
    const { success, output } = await attempt(`ip netns exec ${this.namespace(place)} ${command}`);
    return success ? output : CLOSED;
  }
}

async function answer(listener: Deno.TcpListener): Promise<void> {
  for await (const connection of listener) {
    await connection.write(encodeUtf8(connection.remoteAddr.hostname)).catch(() => {});
    connection.close();
  }
}

/** Runs a test on hosts that forward nothing by themselves. */
export function sceneTest(name: string, test: (scene: Scene, lab: Lab) => Promise<void>): void {
  overlayTest(name, 3, async (lab) => {
    const scene = new Scene(lab);
    try {
      for (const host of [1, 2]) {
        await scene.sh(host, "echo 0 >/proc/sys/net/ipv4/ip_forward");
        await run(`ip -n ${lab.host(host)} route add default via ${OUTSIDE}`);
      }
      await scene.sh(3, "echo 0 >/proc/sys/net/ipv4/ip_forward; ping -c 1 -W 10 192.0.2.1");
      scene.serve(3, 80);
      await test(scene, lab);
    } finally {
      await scene.close();
    }
  });
}
