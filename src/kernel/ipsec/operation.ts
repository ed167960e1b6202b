import { addressBits, Cidr, IpAddress, type IpFamily, unreachable } from "../../base/mod.ts";
import { slotReqid } from "../../lib/esp/mod.ts";
import { formatSpi, type Selector } from "../../lib/netlink/mod.ts";
import type { SaLimits } from "./limits.ts";
import type { DesiredSa, SaPlace, SaToMake } from "./slots/desired_sa.ts";

/** UDP, among the IP protocols. */
export const IPPROTO_UDP = 17;

/** A policy for all addresses that drops packets to or from a network's port unless they are in ESP. */
export interface Block {
  readonly family: IpFamily;
  readonly slot: number;
  readonly port: number;
  readonly direction: "in" | "out";
  /** Packets to the port, or from it. */
  readonly end: "to" | "from";
}

/** A policy that lets a network's packets to or from one peer pass, in ESP. */
export interface PeerPolicy {
  readonly slot: number;
  readonly port: number;
  readonly direction: "in" | "out";
  readonly source: IpAddress;
  readonly destination: IpAddress;
  /**
   * The SPI that outbound packets are sent with; null for inbound ones, which may have any of the network.
   */
  readonly spi: number | null;
}

/** A policy that has our reqid, or the mark of our blocks, but is neither a block nor a peer's policy. */
export interface StrayPolicy {
  readonly direction: "in" | "out" | "fwd";
  /** The kernel's number for it. */
  readonly index: number;
}

/** One change of the host's IPsec state, or of the second guard beside it. */
export type IpsecOperation =
  | { readonly kind: "set-block"; readonly block: Block }
  | { readonly kind: "delete-block"; readonly block: Block }
  | { readonly kind: "set-policy"; readonly policy: PeerPolicy }
  | { readonly kind: "delete-policy"; readonly policy: PeerPolicy }
  | { readonly kind: "delete-stray"; readonly policy: StrayPolicy }
  | SaOperation
  | { readonly kind: "limit-sa"; readonly sa: SaToMake; readonly limits: SaLimits }
  | { readonly kind: "delete-sa"; readonly slot: number; readonly place: SaPlace }
  | SettingOperation
  | GuardOperation;

/** Makes an SA, or fills a larval one. */
export interface SaOperation {
  readonly kind: "add-sa" | "fill-sa";
  readonly sa: DesiredSa;
}

/** A kernel setting, below `/proc/sys`. */
export interface HostSetting {
  readonly name: string;
  readonly value: string;
}

/** Sets a kernel setting that encryption needs, or what it was before. */
export interface SettingOperation extends HostSetting {
  readonly kind: "set-host-setting" | "restore-host-setting";
}

/** Makes the guard drop cleartext of exactly these ports, in ascending order. Without ports it is deleted. */
export interface GuardOperation {
  readonly kind: "set-guard";
  readonly ports: readonly number[];
}

/** The blocks of one network. */
export function blocksOf(family: IpFamily, slot: number, port: number): readonly Block[] {
  return [
    { family, slot, port, direction: "out", end: "to" },
    { family, slot, port, direction: "in", end: "to" },
    { family, slot, port, direction: "out", end: "from" },
  ];
}

/** The packets that a block is for. */
export function blockSelector({ family, port, end }: Block): Selector {
  const any = new Cidr(new IpAddress(family, 0n), 0);
  return {
    source: any,
    destination: any,
    protocol: IPPROTO_UDP,
    sourcePort: end === "from" ? port : null,
    destinationPort: end === "to" ? port : null,
    index: null,
  };
}

/** The packets of a network from one host to another, as the selector of their SA and policies. */
export function pairSelector(source: IpAddress, destination: IpAddress, port: number): Selector {
  return {
    source: new Cidr(source, addressBits(source.family)),
    destination: new Cidr(destination, addressBits(destination.family)),
    protocol: IPPROTO_UDP,
    sourcePort: port,
    destinationPort: port,
    index: null,
  };
}

/** One line in the syntax of iproute2, without keys. */
export function formatIpsecOperation(operation: IpsecOperation): string {
  switch (operation.kind) {
    case "set-block":
      return `xfrm policy update ${formatBlock(operation.block)} action block`;
    case "delete-block":
      return `xfrm policy delete ${formatBlock(operation.block)}`;
    case "set-policy": {
      const { policy } = operation;
      const spi = policy.spi === null ? "" : ` spi ${formatSpi(policy.spi)}`;
      return `xfrm policy update ${formatPolicy(policy)} tmpl proto esp${spi} reqid ${
        formatSpi(slotReqid(policy.slot))
      }`;
    }
    case "delete-policy":
      return `xfrm policy delete ${formatPolicy(operation.policy)}`;
    case "delete-stray":
      return `xfrm policy delete dir ${operation.policy.direction} index ${operation.policy.index}`;
    case "add-sa":
    case "fill-sa": {
      const { sa, kind } = operation;
      const verb = kind === "add-sa" ? "add" : "update";
      const cipher = sa.cipher === "aes-gcm" ? "" : ` ${sa.cipher}`;
      return `xfrm state ${verb} ${formatPlace(sa)} epoch ${sa.epoch}${cipher}`;
    }
    case "limit-sa": {
      const { sa, limits: { hardPackets = "none", hardBytes = "none" } } = operation;
      const limits = `limit packet-hard ${hardPackets} limit byte-hard ${hardBytes}`;
      return `xfrm state update ${formatPlace(sa)} ${limits}`;
    }
    case "delete-sa":
      return `xfrm state delete ${formatPlace(operation.place)}`;
    case "set-host-setting":
    case "restore-host-setting":
      return `sysctl ${operation.name}=${operation.value}`;
    case "set-guard": {
      const { ports } = operation;
      return ports.length === 0
        ? "nft delete table inet agent_guard"
        : `nft table inet agent_guard for ports ${ports.join(", ")}`;
    }
    default:
      return unreachable(operation);
  }
}

function formatBlock({ family, direction, end, port }: Block): string {
  const which = end === "to" ? "dport" : "sport";
  return `dir ${direction} ${family === 4 ? "" : "ipv6 "}proto udp ${which} ${port}`;
}

function formatPolicy({ direction, source, destination, port }: PeerPolicy): string {
  return `dir ${direction} src ${source} dst ${destination} proto udp port ${port}`;
}

function formatPlace({ source, destination, spi }: SaPlace): string {
  return `src ${source} dst ${destination} spi ${formatSpi(spi)}`;
}
