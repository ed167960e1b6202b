/** Explains why the containers on Docker's gateway bridge have no egress. Docker and the administrator provide that, not the agent. */
import { existsSync, readFileSync } from "node:fs";
import type { Cancel } from "../../../base/mod.ts";
import { DOCKER_GATEWAY } from "../../../protocol/mod.ts";
import type { DockerKernel } from "../../mod.ts";
import { dockerdRuns, PID_FILE } from "../engine/engine.ts";
import type { GatewayBridge } from "./gateway_bridge.ts";

const CONFIG_FILE = "/etc/docker/daemon.json";

const ENABLE_FORWARDING =
  "Run `sysctl net.ipv4.ip_forward=1`, and add that setting to /etc/sysctl.d";

/** Reads the kernel at each call. What cannot be read is not reported. */
export class DockerEgress {
  readonly #kernel: DockerKernel;
  readonly #gateway: Pick<GatewayBridge, "name" | "network">;

  constructor(kernel: DockerKernel, gateway: Pick<GatewayBridge, "name" | "network">) {
    this.#kernel = kernel;
    this.#gateway = gateway;
  }

  /** Whether Docker's NAT is gone, as after `nft flush ruleset`. Only a start of dockerd brings it back. */
  lacksMasquerade(): boolean {
    const { name, network } = this.#gateway;
    const { Internal = false, Options } = network ?? {};
    const isWanted = !Internal &&
      !/^(false|f|0)$/i.test(Options?.["com.docker.network.bridge.enable_ip_masquerade"] ?? "") &&
      Options?.["com.docker.network.bridge.gateway_mode_ipv4"] !== "routed";
    return isWanted &&
      attempt(() => !this.#kernel.hasMasquerade(name) && managesFirewall()) === true;
  }

  /** The cause and its remedy, to follow the word "because". Undefined: none was found. */
  findFault(): string | undefined {
    const bridge = this.#gateway.name;
    if (this.lacksMasquerade()) {
      return "Docker's masquerading rules are missing, for example after `nft flush ruleset`. " +
        "Restart dockerd: `systemctl restart docker`";
    }
    if (attempt(() => this.#kernel.lacksForwarding(bridge))) {
      return `IP forwarding is disabled on the host. ${ENABLE_FORWARDING}`;
    }
    const chain = attempt(() => this.#kernel.findDroppingChain(bridge));
    if (chain === undefined) return undefined;
    const table = `${chain.table.family} ${chain.table.name}`;
    const cause = `the chain ${chain.name} of table ${table} drops forwarded packets by default, ` +
      `and has no rule for ${bridge}.`;
    return table === "ip filter" && chain.name === "FORWARD"
      ? `${cause} Docker's nftables backend adds no rules there. Run \`iptables -I FORWARD -i ` +
        `${bridge} -j ACCEPT\` and \`iptables -I FORWARD -o ${bridge} -j ACCEPT\`. If the policy ` +
        "is left over from Docker's iptables backend, you can run `iptables -P FORWARD ACCEPT` instead"
      : `${cause} Configure the chain to accept traffic to and from that bridge`;
  }

  /** Problems of Docker's own setup, which concern no single container. */
  setupProblems(): readonly string[] {
    if (!dockerdRuns()) {
      const isBlocked = attempt(() =>
        requiresForwarding() && this.#kernel.lacksForwarding(this.#gateway.name)
      );
      return isBlocked
        ? [
          `With the nftables backend, dockerd does not start while IP forwarding is disabled. ${ENABLE_FORWARDING}`,
        ]
        : [];
    }
    const { Driver = "bridge" } = this.#gateway.network ?? {};
    return Driver === "bridge" ? [] : [
      `Docker's network ${DOCKER_GATEWAY} uses the driver ${Driver}, so containers can bypass ` +
      "the isolation and rules of their networks. Recreate it with the bridge driver",
    ];
  }

  /** Calls back when the result of {@linkcode findFault} may have changed. */
  watch(onChange: () => void): Cancel {
    return this.#kernel.watch(onChange);
  }
}

function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** False if dockerd leaves the firewall to the administrator. */
function managesFirewall(): boolean {
  const flags = readFileSync(`/proc/${readFileSync(PID_FILE, "utf8").trim()}/cmdline`, "utf8");
  if (/--iptables=(false|f|0)\0/i.test(flags)) return false;
  const [, path = CONFIG_FILE] = /--config-file[=\0]([^\0]+)/.exec(flags) ?? [];
  return !existsSync(path) || !/"iptables"\s*:\s*false/.test(readFileSync(path, "utf8"));
}

/** The iptables backend enables forwarding. The nftables backend only checks it. */
function requiresForwarding(): boolean {
  const config = readFileSync(CONFIG_FILE, "utf8");
  return /"firewall-backend"\s*:\s*"nftables"/.test(config) &&
    !/"ip-forward"\s*:\s*false/.test(config);
}
