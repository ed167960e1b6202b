import { hostOf, parseSocketAddress, socketAddress } from "../../base/mod.ts";
import type { UnderlayInterface } from "../../kernel/mod.ts";
import type { NodeAddresses } from "../../model/mod.ts";
import type { KnownInterface } from "../mod.ts";

/** Maximum number of earlier interfaces in the record. */
const MAX_EARLIER = 4;

/** An interface, as far as it tells one machine from its copy. */
export type Hardware = Pick<KnownInterface, "name" | "mac">;

/** What a look at the machine has found: it has the node's addresses, or the answer of `findMove`. */
export type Whereabouts = NodeAddresses | "home" | "lost" | "foreign";

/**
 * Lets a host follow its way out, from cable to mobile and back. That is for a worker that is alone in its site: no peer
 * sends to its own address, so a wrong choice costs nothing.
 */
export class Roaming {
  /** The node's address, when it was last seen to be the source of packets to the outside. */
  #followed: string | null = null;
  /** The way out that was last offered as the new address. */
  #offered: string | null = null;
  /**
   * Whether this process has run on the node. Its machine is then the same, whatever MAC addresses it gets. A copy of a
   * running machine thinks so, too: the leader refuses that one while it hears the original.
   */
  #wasNode = false;
  #earlier: readonly Hardware[];

  /** @param earlier from the record */
  constructor(earlier: readonly Hardware[]) {
    this.#earlier = earlier;
  }

  /** Interfaces that have had the node's address. The record keeps them: the present one may be unplugged at the next boot. */
  get earlier(): readonly Hardware[] {
    return this.#earlier;
  }

  /**
   * Corrects a finding.
   *
   * @param uplink the source address of packets to the outside; null: there is no route
   */
  follow(
    current: NodeAddresses,
    found: Whereabouts,
    uplink: string | null,
    interfaces: () => readonly UnderlayInterface[],
  ): Whereabouts {
    const own = current.vtepAddress;
    // A person has chosen two addresses.
    if (hostOf(current.controlAddress) !== own || typeof found !== "string") return found;
    if (uplink === null) return found === "foreign" && this.#wasNode ? "lost" : found;
    if (uplink === own || this.#offered === own) this.#followed = own;
    // An address that never was the way out is a person's choice, too.
    if (found === "home" && (uplink === own || this.#followed !== own)) return found;
    if (found === "foreign" && !this.#wasNode && !this.#knows(uplink, interfaces())) return found;
    this.#offered = uplink;
    const { port } = parseSocketAddress(current.controlAddress);
    return { controlAddress: socketAddress(uplink, port).address, vtepAddress: uplink };
  }

  /** This machine is the node. Its address was on the interfaces `left` before. */
  confirm(left: readonly Hardware[]): void {
    this.#wasNode = true;
    const others = this.#earlier.filter((one) => !left.some((other) => isSame(one, other)));
    this.#earlier = [...left.map(({ name, mac }) => ({ name, mac })), ...others]
      .slice(0, MAX_EARLIER);
  }

  /** This machine is a copy. */
  disown(): void {
    this.#wasNode = false;
    this.#earlier = [];
  }

  /** A copy has the same names, so an interface without a MAC address proves nothing. */
  #knows(address: string, present: readonly UnderlayInterface[]): boolean {
    const holder = present.find(({ addresses }) =>
      addresses.some((one) => one.address === address)
    );
    return holder !== undefined && holder.mac !== null &&
      this.#earlier.some((known) => isSame(known, holder));
  }
}

function isSame(one: Hardware, other: Hardware): boolean {
  return one.name === other.name && one.mac === other.mac;
}
