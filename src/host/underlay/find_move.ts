import {
  addressBits,
  Cidr,
  hostOf,
  IpAddress,
  parseSocketAddress,
  socketAddress,
} from "../../base/mod.ts";
import type { UnderlayInterface } from "../../kernel/mod.ts";
import type { NodeAddresses } from "../../model/mod.ts";
import type { KnownInterface, NodeRecord } from "../mod.ts";

/** Maximum number of other addresses that are remembered after they have left the interface. */
const MAX_ABSENT = 32;

/** The addresses of a node, and where they were. */
export type KnownAddresses = NodeAddresses & Pick<NodeRecord, "interfaces">;

/** The one or two IP addresses of a node. */
export function ipsOf({ controlAddress, vtepAddress }: NodeAddresses): readonly string[] {
  return [...new Set([hostOf(controlAddress), vtepAddress])];
}

/**
 * The interfaces that have the node's addresses now. Pure.
 *
 * An address that is added later may be the successor: people add the new one before they delete the old one. But one
 * that stays beside the node's address, in the same subnet, is probably a virtual one.
 *
 * @param earlier the addresses that the machine had some time ago
 */
export function interfacesOf(
  known: KnownAddresses,
  present: readonly UnderlayInterface[],
  earlier: ReadonlySet<string>,
): readonly KnownInterface[] {
  return ipsOf(known).flatMap((ip) =>
    present.flatMap(({ name, mac, addresses }) => {
      const own = addresses.find(({ address }) => address === ip);
      if (own === undefined) return [];
      const subnet = Cidr.containing(IpAddress.parse(ip), own.prefixLength);
      const beside = addresses.filter((other) => other !== own).map(({ address }) => address);
      const before = known.interfaces?.find(({ address }) => address === ip)?.others ?? beside;
      const absent = before.filter((other) => !beside.includes(other)).slice(-MAX_ABSENT);
      const lasting = beside.filter((other) =>
        before.includes(other) || (earlier.has(other) && subnet.contains(IpAddress.parse(other)))
      );
      return [{ ...own, name, mac, others: [...absent, ...lasting] }];
    })
  );
}

/**
 * Decides what a machine does that lacks an address of the node. It takes a new address only if the same interface has
 * exactly one. Pure.
 *
 * @returns the new addresses; `foreign` when it has neither an address nor an interface of the node; otherwise `lost`
 */
export function findMove(
  known: KnownAddresses,
  present: readonly UnderlayInterface[],
): NodeAddresses | "foreign" | "lost" {
  const has = (ip: string) =>
    present.some(({ addresses }) => addresses.some(({ address }) => address === ip));
  const own = (known.interfaces ?? []).flatMap((before) =>
    present.filter(({ name, mac }) => name === before.name && mac === before.mac).map((now) => ({
      before,
      now,
    }))
  );
  if (own.length === 0 && !ipsOf(known).some(has)) return "foreign";
  const next = (ip: string) => {
    if (has(ip)) return ip;
    const found = own.filter(({ before }) => before.address === ip).flatMap(({ before, now }) =>
      successors(before, now)
    );
    return found.length === 1 ? found[0] : undefined;
  };
  const { host, port } = parseSocketAddress(known.controlAddress);
  const [control, vtepAddress] = [next(host), next(known.vtepAddress)];
  if (control === undefined || vtepAddress === undefined) return "lost";
  return { controlAddress: socketAddress(control, port).address, vtepAddress };
}

function successors(before: KnownInterface, { addresses }: UnderlayInterface): readonly string[] {
  const { family } = IpAddress.parse(before.address);
  const bits = addressBits(family);
  return addresses.filter(({ address, prefixLength }) =>
    IpAddress.parse(address).family === family && !before.others.includes(address) &&
    // An address without a subnet is usually a virtual one, which moves between hosts.
    (prefixLength < bits || before.prefixLength === bits)
  ).map(({ address }) => address);
}
