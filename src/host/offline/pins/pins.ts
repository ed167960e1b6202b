/**
 * A host **pins** each network on which it has sent encrypted traffic, and never sends cleartext on it again. The log cannot
 * guarantee that: a restore or a recovery may take the cluster back to a time when the network was plain. Pure.
 */
import type { Id } from "../../../base/mod.ts";
import type { IngressPort, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { isBefore } from "../../../protocol/mod.ts";

/** Maximum number of pins for networks that the host has left. A host cannot tell whether those still exist. */
const MAX_FORMER_NETWORKS = 4096;

/** What a host remembers about its encrypted traffic. */
export interface Pins {
  /** The pinned networks, oldest first. */
  readonly networks: ReadonlySet<Id>;
  /** Ingress ports that a restore has made plain. Each stays pinned until it is encrypted again or unpublished. */
  readonly ports: ReadonlySet<string>;
  /**
   * The network names and ingress ports that were encrypted in the last projection. A restore may hand them to an earlier, plain
   * network with a different id. Within one incarnation, an operator is free to reuse them.
   */
  readonly last: {
    readonly incarnation: Id;
    readonly names: ReadonlySet<string>;
    readonly ports: ReadonlySet<string>;
  } | null;
  /** Names that were encrypted before a restore made this host rejoin. Each waits to pin the first network that has it. */
  readonly inheritedNames?: ReadonlySet<string>;
}

/** The pins of a host that has never encrypted anything. */
export const NO_PINS: Pins = { networks: new Set(), ports: new Set(), last: null };

/** The pins of a host that takes this projection. `networks` stays the same object unless it gains a pin. */
export function pinsAfter(before: Pins, { incarnation, networks, ingress }: Projection): Pins {
  const beforeRestore = before.last?.incarnation === incarnation ? null : before.last;
  const pinned = networks.filter((network) =>
    isSentEncrypted(network) || before.networks.has(network.id) ||
    beforeRestore?.names.has(network.name) || before.inheritedNames?.has(network.name)
  );
  const inheritedNames = before.inheritedNames?.difference(new Set(pinned.map(({ name }) => name)));
  const encrypted = ingress.filter(isForwardedEncrypted);
  const plain = ingress.filter((port) => !isForwardedEncrypted(port)).map(formatPort);
  const ids = [...pinned.map(({ id }) => id), ...encrypted.flatMap((port) => port.networkId ?? [])];
  return {
    networks: including(before.networks, new Set(ids)),
    ports: new Set(plain.filter((key) => before.ports.has(key) || beforeRestore?.ports.has(key))),
    last: pinned.length + encrypted.length === 0 ? null : {
      incarnation,
      names: new Set(pinned.map(({ name }) => name)),
      ports: new Set(encrypted.map(formatPort)),
    },
    ...(inheritedNames?.size && { inheritedNames }),
  };
}

/** The pins of a host that rejoins a restored cluster. Its first projection has no network, and would end the pins by name. */
export function pinsForRejoin(before: Pins): Pins {
  const inheritedNames = new Set([...before.inheritedNames ?? [], ...before.last?.names ?? []]);
  return inheritedNames.size === 0 ? before : { ...before, inheritedNames };
}

/** Adds the pins of a stored projection, which a release without pins may have written. It may be outdated, so it removes none. */
export function pinsIncluding(before: Pins, stored: Projection): Pins {
  const { networks, last } = pinsAfter({ ...NO_PINS, networks: before.networks }, stored);
  if (last === null) return before;
  const { incarnation, names, ports } = before.last ?? last;
  return {
    ...before,
    networks,
    last: { incarnation, names: names.union(last.names), ports: ports.union(last.ports) },
  };
}

/** Overrules a projection wherever it would have pinned traffic sent in the clear. Otherwise it stays the same object. */
export function enforcePins<Whole extends Projection>(pins: Pins, projection: Whole): Whole {
  const isReverted = (network: ProjectedNetwork): boolean =>
    pins.networks.has(network.id) && !isSentEncrypted(network);
  const { networks, ingress } = projection;
  const ports = new Set(revertedPorts(pins, ingress));
  if (ports.size === 0 && !networks.some(isReverted)) return projection;
  return {
    ...projection,
    networks: networks.map((network) => isReverted(network) ? protectNetwork(network) : network),
    ingress: ingress.map((port) => ports.has(port) ? protectPort(port) : port),
  };
}

/** The pinned ingress ports that the leader wants forwarded in the clear. */
export function revertedPorts(pins: Pins, ingress: readonly IngressPort[]): readonly IngressPort[] {
  return ingress.filter((port) =>
    !isForwardedEncrypted(port) &&
    (pins.ports.has(formatPort(port)) || pins.networks.has(port.networkId ?? ""))
  );
}

/** For example `8080/tcp`. */
export function formatPort({ hostPort, protocol }: IngressPort): string {
  return `${hostPort}/${protocol}`;
}

function isSentEncrypted({ encryption, switchover }: ProjectedNetwork): boolean {
  return encryption !== null && !isBefore(switchover?.step, "send");
}

function isForwardedEncrypted({ isEncrypted, switchover }: IngressPort): boolean {
  return isEncrypted === true || (switchover !== undefined && !isBefore(switchover, "send"));
}

/** An unchanged network stays the same object, so the kernel does not rebuild it. */
const protectedNetworks = new WeakMap<ProjectedNetwork, ProjectedNetwork>();

/**
 * Once the network has keys again, the host skips the steps that send cleartext. Its peers accept ESP from the first step, so
 * traffic resumes even if a dead host delays the switchover.
 */
function protectNetwork(network: ProjectedNetwork): ProjectedNetwork {
  return protectedNetworks.getOrInsertComputed(network, ({ switchover }) => ({
    ...network,
    isReverted: true,
    ...(switchover && { switchover: { ...switchover, step: "send" } }),
  }));
}

function protectPort(port: IngressPort): IngressPort {
  return { ...port, isEncrypted: true, switchover: "send", vtepAddresses: [], standby: [] };
}

function including(known: ReadonlySet<Id>, current: ReadonlySet<Id>): ReadonlySet<Id> {
  if (current.isSubsetOf(known)) return known;
  return new Set([...[...known.difference(current)].slice(-MAX_FORMER_NETWORKS), ...current]);
}
