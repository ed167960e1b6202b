import { hasIpv6, type HeldPort, type Host, type HostPort } from "../access/mod.ts";

/** The ports of the host that this agent holds, so that no other program begins to use them. */
export class HeldPorts {
  readonly #host: Host;
  readonly #describeHolder: (port: HostPort) => string;
  readonly #held = new Map<string, HeldPort>();
  readonly #refused = new Set<string>();

  /** @param describeHolder names the program that has a port */
  constructor(host: Host, describeHolder: (port: HostPort) => string) {
    this.#host = host;
    this.#describeHolder = describeHolder;
  }

  /** Holds these ports and gives the others back. @returns why a port cannot be held, for each of those */
  keep<Port extends HostPort>(ports: readonly Port[]): ReadonlyMap<Port, string> {
    const wanted = new Set(ports.map(keyOf));
    for (const [key, held] of this.#held) {
      if (wanted.has(key)) continue;
      held.close();
      this.#held.delete(key);
    }
    this.#refused.clear();
    const refused = new Map<Port, string>();
    for (const port of ports) {
      const reason = this.#hold(port);
      if (reason === null) continue;
      refused.set(port, reason);
      this.#refused.add(keyOf(port));
    }
    return refused;
  }

  /** Whether the port could not be held. */
  isRefused(port: HostPort): boolean {
    return this.#refused.has(keyOf(port));
  }

  /** Names the other programs that have a port; null: it is free, or held here. It binds the port for a moment, as holding it would. */
  findHolder(port: HostPort): string | null {
    if (this.#held.has(keyOf(port))) return null;
    const held = this.#host.holdPort(port);
    if (typeof held === "object") held.close();
    return held === "taken" ? this.#describeHolder(port) : null;
  }

  #hold(port: HostPort): string | null {
    if (this.#held.has(keyOf(port))) return null;
    const held = this.#host.holdPort(port);
    if (held === "taken") return `port ${port.hostPort} is in use by ${this.#describeHolder(port)}`;
    if (held === "no-address") {
      return port.hostAddress?.includes(":") && !hasIpv6(this.#host)
        ? `this host cannot use the address ${port.hostAddress}, because IPv6 is ` +
          "unavailable in its kernel"
        : `this host does not have the address ${port.hostAddress}`;
    }
    this.#held.set(keyOf(port), held);
    return null;
  }
}

function keyOf({ protocol, hostAddress, hostPort }: HostPort): string {
  return `${protocol} ${hostAddress} ${hostPort}`;
}
