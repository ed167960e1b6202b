/**
 * Debian's OpenVPN over TCP on hosts of a lab: one server that passes on the packets of its clients. It has AES-256-GCM, and
 * `tcp-nodelay`. All else is its default.
 *
 * @module
 */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestProcess } from "../../lab/hosts.ts";
import type { World } from "../../lab/sites/world.ts";

const PACKAGES = "openvpn+liblzo2-2+libpkcs11-helper1+libnl-3-200+libnl-genl-3-200";
const PROGRAM = "usr/sbin/openvpn";

/** The name under which `ip netns exec` finds the host's own namespace, where its device is. */
export const OPENVPN_NETNS = "vpn";

export class OpenVpn {
  readonly #directory = Deno.makeTempDirSync();
  readonly #running: TestProcess[] = [];

  /** @returns the address of each client on its network */
  async start(
    world: World,
    server: ClusterHost,
    clients: readonly ClusterHost[],
  ): Promise<readonly string[]> {
    const program = await unpackedTree("--program", PACKAGES, PROGRAM);
    const tree = program.slice(0, -PROGRAM.length);
    const [key, certificate] = ["key", "crt"].map((name) => `${this.#directory}/${name}`);
    const libraries = await server.sh(`set -e
      [ "$AGENT_LAB" != guest ] || modprobe tun
      openssl req -x509 -newkey ed25519 -nodes -subj /CN=bench -keyout ${key} -out ${certificate} 2>/dev/null
      find ${tree} -name '*-linux-gnu' -printf '%p:'`);
    const common =
      `env LD_LIBRARY_PATH=${libraries.trim().slice(0, -1)} ${program} --dev tun9 --disable-dco ` +
      `--data-ciphers AES-256-GCM --ca ${certificate} --cert ${certificate} --key ${key}`;
    const run = async (host: ClusterHost, options: string): Promise<string> => {
      await host.sh(`ip netns attach ${OPENVPN_NETNS} $$`);
      this.#running.push(host.start(`${common} ${options}`.split(" "), { output: "null" }));
      return await waitFor(
        `OpenVPN on ${host.name}`,
        async () => /inet ([\d.]+)/.exec(await host.sh("ip address show dev tun9"))?.[1],
      );
    };
    await run(
      server,
      "--proto tcp4-server --server 172.31.0.0 255.255.255.0 --topology subnet --dh none " +
        "--duplicate-cn --client-to-client --tcp-nodelay",
    );
    const remote = world.siteOf(server).publicAddressOf(server);
    const addresses: string[] = [];
    for (const host of clients) {
      addresses.push(await run(host, `--client --proto tcp4-client --remote ${remote}`));
    }
    return addresses;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const process of this.#running) {
      await process.kill("SIGKILL");
      await process.status;
    }
    Deno.removeSync(this.#directory, { recursive: true });
  }
}
