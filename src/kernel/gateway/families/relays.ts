import { isSameJson, messageOf } from "../../../base/mod.ts";
import type { HeldPort, Host, HostPort, Namespace } from "../../access/mod.ts";
import { keyOf } from "../port_maps.ts";
import { IPV4, IPV6 } from "./family.ts";

/**
 * Leads IPv6 clients to networks that have only IPv4, which the kernel cannot. The host sends such a client to the
 * gateway as any other. There it finds no translation, but a socket of the agent. The agent connects from the host to
 * the same port of the gateway's IPv4 address, and from there on the connection is as that of any IPv4 client.
 */
export class Relays {
  readonly #host: Pick<Host, "relayPort">;
  readonly #open = new Map<string, HeldPort>();
  /** The namespace in which they listen. */
  #identity: Namespace["identity"] | null = null;

  constructor(host: Pick<Host, "relayPort">) {
    this.#host = host;
  }

  /** Ends the relays of all other ports, with their connections. */
  keepOnly(ports: readonly HostPort[]): void {
    const wanted = new Set(ports.map(keyOf));
    for (const [key, relay] of this.#open) {
      if (wanted.has(key)) continue;
      relay.close();
      this.#open.delete(key);
    }
  }

  /** Relays these ports. @returns why one cannot be relayed, for each of those */
  open<Port extends HostPort>(
    gateway: Namespace,
    ports: readonly Port[],
  ): ReadonlyMap<Port, string> {
    if (!isSameJson(this.#identity, gateway.identity)) this.keepOnly([]);
    this.#identity = gateway.identity;
    const [from, to] = [`${IPV6.uplink.address}`, `${IPV4.uplink.address}`];
    const failed = new Map<Port, string>();
    for (const one of ports) {
      if (this.#open.has(keyOf(one))) continue;
      const { protocol, hostPort: port } = one;
      try {
        this.#open.set(keyOf(one), this.#host.relayPort(gateway, { protocol, port, from, to }));
      } catch (error) {
        failed.set(one, `port ${port} cannot be relayed for IPv6 clients: ${messageOf(error)}`);
      }
    }
    return failed;
  }
}
