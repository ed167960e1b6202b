/** Chooses the addresses of new endpoints. A host of a spoke gets none that a different host may still use. */
import { type MacText, parseMac, present } from "../../../base/mod.ts";
import type { Endpoint, Network, NewEndpoint, Node } from "../../../model/mod.ts";
import { defaultMac, knowEachOther, Level, spokeOf } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";
import { addressesLeftTo } from "../spokes/quota.ts";
import { ipv4Number, type NetworkIndex, type Tables } from "../tables.ts";
import { isCrowdedForSpokes } from "./address_usage.ts";
import type { NameDraft } from "./endpoint_names.ts";
import { requireUsableAddress } from "./free_address.ts";
import {
  automaticAddresses,
  automaticSpans,
  defaultMacOwner,
  formatIpv4,
  howToGrow,
  isWithin,
  lowestFreeAddress,
} from "./ipam.ts";
import { isNotKept, placesCalled, placesInTurn } from "./kept_places.ts";
import { spareAdvice } from "./spares.ts";

/** A network in the command, with the addresses and names that the command's own endpoints take. */
export interface Draft {
  readonly network: Network;
  readonly index: NetworkIndex;
  readonly ips: Set<number>;
  readonly macs: Set<MacText>;
  readonly names: NameDraft;
  /** The addresses of revoked places, oldest first. */
  readonly revoked: ReadonlySet<number>;
  /** The network's `lowestFree` after the command. */
  lowestFree: number;
}

/** An endpoint of the command, as far as it is decided. */
export interface Planned {
  readonly asked: NewEndpoint;
  readonly node: Node;
  readonly draft: Draft;
  readonly field: string;
  /** The endpoint that it replaces. */
  readonly resumed: Endpoint | null;
  ip: number | null;
}

/** Gives each endpoint its address. @throws {Rejected} */
export function chooseAddresses(tables: Tables, planned: readonly Planned[]): void {
  // Chosen addresses come first, so that no automatic one of the same command takes them.
  for (const one of planned) one.ip ??= chosenAddress(tables, one);
  for (const one of planned) one.ip ??= formerAddress(tables, one);
  for (const one of planned) one.ip ??= automaticAddress(tables, one, planned);
}

/** Whether an endpoint gives its addresses up for one on this node. */
function yieldsTo(node: Node, holder: Endpoint): boolean {
  return !isNotKept(holder) && (node.isSpoke !== true || holder.nodeId === node.id);
}

/** The addresses of revoked places that this node may take, oldest first. */
function revokedFor(tables: Tables, { node, draft }: Planned): ReadonlySet<number> {
  if (node.isSpoke !== true) return draft.revoked;
  const own = tables.revoked.ofNode(node.id).filter((one) => one.networkId === draft.network.id);
  return new Set(own.map(({ ip }) => ip));
}

/** Names the holder in a refusal, unless that is in a different spoke. */
function detailsOf(node: Node, holder?: Endpoint): { readonly details?: { endpoint: string } } {
  const isKnown = holder !== undefined && knowEachOther(spokeOf(node), holder.spoke);
  return isKnown ? { details: { endpoint: holder.id } } : {};
}

function chosenAddress(tables: Tables, planned: Planned): number | null {
  const { asked, node, draft, field } = planned;
  if (asked.ip === undefined) return null;
  const { network, index } = draft;
  const at = `${field}/ip`;
  const ip = ipv4Number(asked.ip);
  requireUsableAddress(tables, network, asked.ip, at);
  const holder = index.byIp.get(ip);
  const former = tables.former.of(network.id).get(ip);
  const isHeldBack = (draft.revoked.has(ip) && !revokedFor(tables, planned).has(ip)) ||
    (node.isSpoke === true && former !== undefined && former.spoke !== spokeOf(node));
  if ((holder !== undefined && !yieldsTo(node, holder)) || isHeldBack || draft.ips.has(ip)) {
    reject("address-taken", `${asked.ip} is taken in ${network.name}`, {
      field: at,
      ...detailsOf(node, holder),
    });
  }
  draft.ips.add(ip);
  return ip;
}

/** The address that the name had last, unless a different host may still use it unawares. */
function formerAddress(tables: Tables, { asked, node, draft }: Planned): number | null {
  const { networkId, nodeId, name } = asked;
  if (name === undefined) return null;
  const spoke = spokeOf(node);
  const ip = tables.former.named({ networkId, name, nodeId, spoke })?.ip;
  const found = ip === undefined || draft.revoked.has(ip)
    ? firstFree(placesCalled(draft.index, asked, spoke).filter((one) => yieldsTo(node, one)), draft)
    : ip;
  if (found === undefined || draft.ips.has(found) || tables.isVirtualIp(networkId, found)) {
    return null;
  }
  draft.ips.add(found);
  return found;
}

/** The first address of these kept places that the command has not given out. */
function firstFree(places: readonly Endpoint[], { ips }: Draft): number | undefined {
  return places.values().map(({ ip }) => ipv4Number(ip)).find((ip) => !ips.has(ip));
}

/**
 * The address of the host's own oldest kept place, if the free ones are needed for spokes. It stays on its host, so it is never
 * in use twice. A spare takes none: it is only a reserve itself.
 */
function reusedEarly(tables: Tables, { asked, node, draft }: Planned): number | undefined {
  const { network, index } = draft;
  if (tables.level < Level.tenants || asked.isSpare || !index.keptOnNodes.get(node.id)) {
    return undefined;
  }
  if (!isCrowdedForSpokes(tables, network)) return undefined;
  const spans = automaticSpans(network);
  const own = tables.nodeIndex(node.id).endpoints.ordered().filter((place) =>
    place.networkId === network.id && !isNotKept(place) && isWithin(spans, ipv4Number(place.ip))
  );
  return firstFree(own.sort((one, other) => one.revision - other.revision), draft);
}

/**
 * The lowest free address that no name waits for. Without one: the oldest former address, then an abandoned one, a revoked one,
 * and a kept place. A host of a spoke that has used up its quota begins with its kept places, and so does any host on a
 * crowded network that allows spokes.
 */
function automaticAddress(tables: Tables, one: Planned, all: readonly Planned[]): number {
  const { node, draft, field } = one;
  const { index, ips, network, revoked } = draft;
  const spans = automaticSpans(network);
  const ofKeptPlace = (): number | undefined =>
    firstFree(
      placesInTurn(index).filter((place) =>
        yieldsTo(node, place) && isWithin(spans, ipv4Number(place.ip))
      ),
      draft,
    );
  const added = all.filter((other) => other.node === node && other.draft === draft).length;
  const own = addressesLeftTo(tables, node, network, added) < 0
    ? ofKeptPlace()
    : reusedEarly(tables, one);
  if (own !== undefined) {
    ips.add(own);
    return own;
  }
  const former = tables.former.of(network.id);
  const abandoned = tables.abandoned.of(network.id);
  const isTaken = (ip: number): boolean =>
    ips.has(ip) || tables.isVirtualIp(network.id, ip) || !isWithin(spans, ip);
  const lowest = spans.values().map((span) =>
    lowestFreeAddress(
      span,
      draft.lowestFree,
      (candidate) =>
        index.byIp.has(candidate) || isTaken(candidate) || former.has(candidate) ||
        abandoned.has(candidate) || revoked.has(candidate),
    )
  ).find((ip) => ip !== null) ?? null;
  // Addresses below a range may be free, and the range can change.
  const skipsNone = network.ipRange === undefined ||
    (spans.length === 1 && draft.lowestFree >= automaticAddresses(network).first);
  if (lowest !== null && skipsNone) draft.lowestFree = lowest + 1;
  const isReusable = (ip: number): boolean => !isTaken(ip) && !revoked.has(ip);
  const ip = lowest ?? former.keys().find(isReusable) ?? abandoned.values().find(isReusable) ??
    revokedFor(tables, one).values().find((ip) => !isTaken(ip) && !index.byIp.has(ip)) ??
    ofKeptPlace();
  if (ip === undefined) {
    reject(
      "subnet-exhausted",
      "All addresses of " +
        `${[network.ipRange ?? network.subnet, ...network.addedSubnets ?? []].join(", ")} are ` +
        `taken in ${network.name}. Delete endpoints, or ` +
        (network.ipRange === undefined ? "" : "widen its --ip-range, or ") +
        howToGrow(network) +
        spareAdvice(tables, network),
      { field },
    );
  }
  ips.add(ip);
  return ip;
}

/** The MAC address of an endpoint that has its address. @throws {Rejected} */
export function macOf({ asked, node, draft, field, resumed, ip }: Planned): MacText {
  if (resumed !== null) return resumed.mac;
  const { network, index } = draft;
  const own = present(ip, "The address of an endpoint");
  if (asked.mac === undefined) return defaultMac(network.vni, own);
  const at = `${field}/mac`;
  // Otherwise the next endpoint with that address could not have its default MAC.
  const mac = parseMac(asked.mac);
  const owner =
    index.prefixes.map((prefix) => defaultMacOwner({ vni: network.vni, prefix }, mac)).find((ip) =>
      ip !== null
    ) ?? null;
  if (owner !== null && owner !== own) {
    reject("mac-taken", `${asked.mac} belongs to the address ${formatIpv4(owner)}`, { field: at });
  }
  const holder = index.byMac.get(asked.mac);
  if ((holder !== undefined && !yieldsTo(node, holder)) || draft.macs.has(asked.mac)) {
    reject("mac-taken", `${asked.mac} is taken in ${network.name}`, {
      field: at,
      ...detailsOf(node, holder),
    });
  }
  draft.macs.add(asked.mac);
  return asked.mac;
}
