import type { IpFamily } from "../../../base/mod.ts";
import { blocksOf, type GuardOperation } from "../operation.ts";
import { blockKey, type IpsecPicture } from "../picture.ts";
import type { DesiredSlot, DesiredSlots } from "../slots/desired_slots.ts";

/** What the kernel has of the guard's table. */
export type GuardState =
  /** `unsupported`: this kernel cannot have it. */
  | { readonly table: "unsupported" | "missing" | "changed" }
  | { readonly table: "right"; readonly ports: ReadonlySet<number> };

/** Whether the guard drops cleartext of this port. */
export function isGuarded(guard: GuardState, port: number): boolean {
  return guard.table === "right" && guard.ports.has(port);
}

/** Operations that add these ports to the guard where they are missing. Pure. */
export function planGuard(guard: GuardState, ports: readonly number[]): readonly GuardOperation[] {
  if (guard.table === "unsupported" || ports.every((port) => isGuarded(guard, port))) return [];
  return [setGuard([...ports, ...portsOf(guard)])];
}

/** Operations that remove all other ports from the guard. Pure. */
export function planGuardSweep(
  guard: GuardState,
  ports: readonly number[],
): readonly GuardOperation[] {
  if (guard.table === "unsupported") return [];
  const isRight = ports.length === 0
    ? guard.table === "missing"
    : ports.length === portsOf(guard).size && ports.every((port) => isGuarded(guard, port));
  return isRight ? [] : [setGuard(ports)];
}

function portsOf(guard: GuardState): ReadonlySet<number> {
  return guard.table === "right" ? guard.ports : new Set();
}

function setGuard(ports: Iterable<number>): GuardOperation {
  return { kind: "set-guard", ports: [...new Set(ports)].sort((a, b) => a - b) };
}

/** Networks that this host has left but still has SAs of: their blocks have to stay. */
export function keptSlots({ bySlot }: DesiredSlots, picture: IpsecPicture): readonly DesiredSlot[] {
  return [...bySlot.values()].filter(({ network, slot }) =>
    network === null && picture.sas(slot).size > 0
  );
}

/** Ports whose cleartext the guard has to drop: of this host's networks, and those that still have blocks. */
export function guardedPorts(slots: DesiredSlots, picture: IpsecPicture): readonly number[] {
  const live = [...slots.bySlot.values()].filter(({ network }) => network !== null);
  const ports = [...live, ...keptSlots(slots, picture)].map(({ port }) => port);
  return [...new Set([...ports, ...picture.ports.filter((port) => isBlocked(port, picture))])];
}

function isBlocked(port: number, picture: IpsecPicture): boolean {
  const policies = picture.policies(port);
  // The keys do not depend on the slot, so any slot will do.
  return FAMILIES.flatMap((family) => blocksOf(family, 0, port)).some((block) =>
    (policies.get(blockKey(block))?.slot ?? null) !== null
  );
}

const FAMILIES: readonly IpFamily[] = [4, 6];
