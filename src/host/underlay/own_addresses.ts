import { hostOf, IpAddress, type IpFamily } from "../../base/mod.ts";
import type { UnderlayInterface } from "../../kernel/mod.ts";
import type { MachineChange, NodeAddresses } from "../../model/mod.ts";
import { sameAddresses } from "../../protocol/mod.ts";
import type { IdentityStore } from "../mod.ts";
import { findMove, interfacesOf, ipsOf, type KnownAddresses } from "./find_move.ts";
import { Roaming, type Whereabouts } from "./roaming.ts";

/** Maximum number of addresses that a message offers. */
const MAX_CHOICES = 8;

/** Ports of {@linkcode OwnAddresses}. */
export interface OwnAddressesOptions {
  readonly identity: Pick<IdentityStore, "readRecord" | "writeRecord">;
  /** Which of these addresses the machine lacks. It is asked often, and much cheaper than `interfaces`. */
  readonly missing: (ips: readonly string[]) => readonly string[];
  readonly interfaces: () => readonly UnderlayInterface[];
  /** The source address of packets to the outside; null: there is no route. */
  readonly uplink: (family: IpFamily) => string | null;
}

/**
 * The addresses of this node, compared with those that the machine has. A move stays in memory until it is
 * confirmed, so a copy of the machine never makes the node's record its own.
 */
export class OwnAddresses {
  readonly #options: OwnAddressesOptions;
  readonly #roaming: Roaming;
  #known: KnownAddresses;
  #hasMoved: boolean;
  /** Whether the record on disk has the known addresses. */
  #isSaved = true;
  /** All addresses of the machine at the last confirmation. */
  #earlier: ReadonlySet<string> = new Set();
  #isForeign = false;
  #lacksControlAddress = false;
  #lacksAddress = false;
  /** What the last look has found. */
  #candidate: NodeAddresses | null = null;
  /** The new addresses that the cluster is asked to take. */
  move: NodeAddresses | null = null;
  /** Whether the node is a worker that is alone in its site. It then follows its way out. */
  roams: boolean;

  /** Reads the record, and looks at the machine. */
  constructor(options: OwnAddressesOptions) {
    this.#options = options;
    const record = options.identity.readRecord();
    this.#known = record;
    this.#hasMoved = record.hasMoved === true;
    this.#roaming = new Roaming(record.earlierInterfaces ?? []);
    this.roams = record.isAloneInSite === true && record.role === "worker";
    this.look();
  }

  /** The addresses to use and to report. */
  get current(): NodeAddresses {
    const { controlAddress, vtepAddress } = this.move ?? this.#known;
    return { controlAddress, vtepAddress };
  }

  /** What the leader has to know of this machine. */
  get change(): MachineChange | null {
    if (this.move !== null) return "moved";
    if (this.#isForeign) return "foreign";
    return this.#lacksControlAddress ? "lost" : null;
  }

  /** Whether the last look has found all addresses, and no move waits. Then there is no fault. */
  get isSettled(): boolean {
    return this.move === null && !this.#lacksAddress;
  }

  /** Whether some members may know only earlier addresses of this node. */
  get hasMoved(): boolean {
    return this.#hasMoved || this.move !== null;
  }

  /** The control address, if the machine had it at the last look. */
  get usableControlAddress(): string | null {
    return this.#lacksControlAddress ? null : this.current.controlAddress;
  }

  /** Looks at the machine. Returns new addresses when two looks in a row have found the same ones. */
  look(): NodeAddresses | null {
    const { missing, interfaces, uplink } = this.#options;
    if (this.move !== null && missing(ipsOf(this.move)).length > 0) this.move = null;
    let found: Whereabouts = this.#findMissing().length === 0
      ? "home"
      : findMove(this.#known, interfaces());
    if (this.roams) {
      const { family } = IpAddress.parse(this.current.vtepAddress);
      found = this.#roaming.follow(this.current, found, uplink(family), interfaces);
    }
    const before = this.#candidate;
    this.#isForeign = found === "foreign";
    this.#candidate = typeof found === "string" ? null : found;
    return before !== null && this.#candidate !== null && sameAddresses(before, this.#candidate)
      ? before
      : null;
  }

  /**
   * This machine is the node: writes its addresses and interfaces into the record, if they have changed.
   *
   * @throws when the disk refuses that; the addresses are still used, and the next call writes them
   */
  confirm(): void {
    if (this.#findMissing().length > 0) return;
    const present = this.#options.interfaces();
    const interfaces = interfacesOf({ ...this.#known, ...this.current }, present, this.#earlier);
    this.#earlier = new Set(addressesOf(present));
    this.#isSaved &&= this.move === null &&
      JSON.stringify(interfaces) === JSON.stringify(this.#known.interfaces);
    // Also if it does not roam yet: it may do so before the next confirmation.
    this.#roaming.confirm(this.roams && this.move !== null ? this.#known.interfaces ?? [] : []);
    this.#hasMoved = this.hasMoved;
    this.#known = { ...this.current, interfaces };
    this.move = null;
    if (!this.#isSaved) this.save();
  }

  /** This machine is a copy. It is foreign from now on, also while the original is off. */
  disown(): void {
    this.move = null;
    this.#known = { ...this.current, interfaces: [] };
    this.#roaming.disown();
    this.look();
    this.save();
  }

  /** Writes the confirmed addresses into the record. @throws when the disk refuses that */
  save(): void {
    const { identity } = this.#options;
    const { controlAddress, vtepAddress, interfaces } = this.#known;
    const { earlierInterfaces: _, ...record } = identity.readRecord();
    const { earlier } = this.#roaming;
    identity.writeRecord({
      ...record,
      ...(earlier.length > 0 && { earlierInterfaces: earlier }),
      controlAddress,
      vtepAddress,
      ...(interfaces !== undefined && { interfaces }),
      ...(this.#hasMoved && { hasMoved: true }),
    });
    this.#isSaved = true;
  }

  /** The present fault and its remedy, or null. */
  fault(): string | null {
    if (this.move !== null) {
      return `This host has the new address ${ipsOf(this.move).join(" and ")}, and is waiting ` +
        "for the leader to confirm it. If the managers have also moved and this persists, run " +
        "`agent follow ADDRESS`";
    }
    const missing = this.#findMissing();
    if (missing.length === 0) return null;
    const lost =
      `This host no longer has its address ${missing.join(" and ")}, so the other hosts ` +
      "cannot reach it";
    const command = this.#command(missing);
    if (command === null) return `${lost}. It has no other address either`;
    return this.#isForeign
      ? `${lost}. If it is a copy of a host, run \`agent leave --force\`, then \`agent join\`. If not, run ${command}`
      : `${lost}. Restore that address, or run ${command}`;
  }

  #findMissing(): readonly string[] {
    const missing = this.#options.missing(ipsOf(this.current));
    this.#lacksControlAddress = missing.includes(hostOf(this.current.controlAddress));
    this.#lacksAddress = missing.length > 0;
    if (missing.length === 0) this.#isForeign = false;
    return missing;
  }

  /** The command with which a person chooses an address; null when there is none to choose. */
  #command(missing: readonly string[]): string | null {
    const { controlAddress, vtepAddress } = this.#known;
    const { family } = IpAddress.parse(vtepAddress);
    const choices = addressesOf(this.#options.interfaces())
      .filter((ip) => IpAddress.parse(ip).family === family);
    if (choices.length === 0) return null;
    const words = ipsOf({ controlAddress, vtepAddress }).map((ip) => {
      if (!missing.includes(ip)) return ip;
      return choices.length === 1 ? choices[0] : "ADDRESS";
    });
    const command = `\`agent advertise ${words.join(" --vtep ")}\``;
    return choices.length === 1
      ? command
      : `${command} with one of ${choices.slice(0, MAX_CHOICES).join(", ")}`;
  }
}

function addressesOf(interfaces: readonly UnderlayInterface[]): readonly string[] {
  return interfaces.flatMap(({ addresses }) => addresses).map(({ address }) => address);
}
