// uses: wireguard-tools
/**
 * Machines that connect with Debian's `wg-quick`. A test with them also needs `wireguard` in its first line.
 *
 * @module
 */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { ClusterHost } from "../cluster/cluster.ts";
import { NAME_SERVER } from "./internet.ts";

const setup = new Deno.Command(fileURLToPath(new URL("../../../scripts/setup", import.meta.url)), {
  args: ["--wireguard-tools"],
  stderr: "inherit",
}).outputSync();
assert(setup.success, "scripts/setup has unpacked wireguard-tools");

/** The path of `wg`. It is on no host's PATH, because the agent must work without it. */
export const WG = new TextDecoder().decode(setup.stdout).trim();

/** Where a laptop keeps its file. The tunnel's interface is therefore `pos`. */
export const TUNNEL_FILE = "/run/pos.conf";

/** Stands in for `resolvconf`, and writes the lab machine's own resolv.conf. */
const RESOLVCONF = `#!/bin/sh
if [ "$1" = -a ]; then cat; else cat /run/uplink-resolv.conf; fi >/run/lab-resolv.conf
`;

/** Options for `TestLab.addHost` that put a machine on a site's LAN. */
export function onLan({ bridge, gateway }, address, routes = []) {
  return {
    address: `${address}/24`,
    bridge,
    routes: [`default via ${gateway}`, ...routes],
    nameServer: NAME_SERVER,
  };
}

/** A machine without an agent. Its host options must include a name server. */
export class Laptop extends ClusterHost {
  /** The file of the running tunnel. */
  file;

  static async start(lab, name, options) {
    const laptop = new Laptop(await lab.addHost(name, options));
    await laptop.sh("mkdir /run/bin && cp /run/lab-resolv.conf /run/uplink-resolv.conf");
    await Deno.writeTextFile(laptop.lab.path("/run/bin/resolvconf"), RESOLVCONF, { mode: 0o755 });
    return laptop;
  }

  get netns() {
    return this.lab.netns;
  }

  /** Its address inside the tunnel. */
  get ip() {
    return /^Address = ([\d.]+)/m.exec(this.file)[1];
  }

  spawn(script) {
    return this.start(["sh", "-c", `exec ${script}`]);
  }

  /** Switches the tunnel off if it runs, and then on. Returns the output of `wg-quick up`. */
  async connect(file = this.file) {
    if (this.file !== undefined) await this.#wgQuick("down");
    this.file = file;
    await Deno.writeTextFile(this.lab.path(TUNNEL_FILE), file, { mode: 0o600 });
    return await this.#wgQuick("up");
  }

  #wgQuick(verb) {
    return this.sh(`PATH=/run/bin:${dirname(WG)}:$PATH wg-quick ${verb} ${TUNNEL_FILE} 2>&1`);
  }
}
