/** Explains why the containers on Docker's gateway bridge have no egress. Docker and the administrator provide that, not the agent. */
import type { Cancel } from "../../../base/mod.ts";
import type { DockerKernel } from "../../mod.ts";
import { readDaemonConfig } from "../engine/daemon_config.ts";
import { dockerdRuns } from "../engine/engine.ts";
import type { PlanFault } from "../plan/faults.ts";
import type { GatewayBridge } from "./gateway_bridge.ts";

const ENABLE_FORWARDING =
  "Run `sysctl net.ipv4.ip_forward=1`, and add that setting to /etc/sysctl.d";

/** Reads the kernel at each call. What cannot be read is not reported. */
export class DockerEgress {
  readonly #kernel: DockerKernel;
  readonly #gateway: Pick<GatewayBridge, "name" | "network">;
  readonly #readConfig: typeof readDaemonConfig;

  constructor(
    kernel: DockerKernel,
    gateway: Pick<GatewayBridge, "name" | "network">,
    readConfig: typeof readDaemonConfig = readDaemonConfig,
  ) {
    this.#readConfig = readConfig;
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
      attempt(() => !this.#kernel.hasMasquerade(name) && this.#readConfig().iptables) === true;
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
    if (table !== "ip filter" || chain.name !== "FORWARD") {
      return `${cause} Configure the chain to accept traffic to and from that bridge`;
    }
    const why = this.#readConfig().iptables
      ? "Docker's nftables backend adds no rules there"
      : 'With "iptables": false, Docker adds no rules there, and no masquerading';
    return `${cause} ${why}. Run \`iptables -I FORWARD -i ${bridge} -j ACCEPT\` and ` +
      `\`iptables -I FORWARD -o ${bridge} -j ACCEPT\`. If the policy is left over from ` +
      "Docker's iptables backend, you can run `iptables -P FORWARD ACCEPT` instead";
  }

  /** Why dockerd does not start. The iptables backend enables forwarding, but the nftables backend only checks it. */
  setupFaults(): readonly PlanFault[] {
    if (dockerdRuns()) return [];
    const config = this.#readConfig();
    const isBlocked = config["firewall-backend"] === "nftables" && config["ip-forward"] &&
      attempt(() => this.#kernel.lacksForwarding(this.#gateway.name));
    const text =
      "With the nftables backend, dockerd does not start while IP forwarding is disabled";
    return isBlocked
      ? [{ code: "dockerd-needs-forwarding", text: `${text}. ${ENABLE_FORWARDING}` }]
      : [];
  }

  /** The bridge ports of the containers whose namespaces are at these paths. */
  readPorts(paths: readonly string[]): ReturnType<DockerKernel["readPorts"]> {
    return (paths.length > 0 && attempt(() => this.#kernel.readPorts(paths))) || new Map();
  }

  /** Calls back when a fault or a port may have changed. Null: the kernel cannot be watched now. */
  watch(onChange: () => void): Cancel | null {
    return attempt(() => this.#kernel.watch(onChange)) ?? null;
  }
}

function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
