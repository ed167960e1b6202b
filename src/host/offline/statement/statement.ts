/** What a host says of itself, and how long a peer goes by it. All pure. */
import { encodeBase64url, encodeUtf8, type Id, isId, isObject, sha256 } from "../../../base/mod.ts";
import type { AbsentEndpoint, EndpointNames, ProjectedEndpoint } from "../../../model/mod.ts";
import type { PlaceUses } from "../../ports.ts";
import { isSpareNames } from "../names/name_message.ts";
import type { StatementPeer } from "./peers.ts";

/** Maximum size of the places in a statement, as JSON: a peer of release 0.4.0 gets them in one datagram. */
const MAX_PLACES_BYTES = 40 * 1024;

/** The names of an endpoint that runs. */
export interface RunningPlace extends EndpointNames {
  /** Its address, for a receiver that knows only its predecessor. */
  readonly ip?: string;
  /** They replace the names that the leader has told the receiver. Absent: the host only repeats its own projection. */
  readonly isNewer?: true;
}

/** What a host does with its endpoints on the networks that it has in common with the receiver. */
export interface StatedPlaces {
  /** By endpoint. */
  readonly running: Readonly<Record<Id, RunningPlace>>;
  /** Whether all other endpoints of the host have stopped. */
  readonly isWhole: boolean;
  /** Null: the leader's word holds. */
  readonly unready: readonly AbsentEndpoint[] | null;
}

/** What a host has taken from a peer. It overrides the projection. */
export interface HostStatement {
  /** Null: the peer is where the leader says. */
  readonly address: string | null;
  /** Null: they are as the leader says. */
  readonly places: StatedPlaces | null;
  /** {@linkcode basisOf} the peer when it last answered. */
  readonly basis: string;
}

/** By peer. */
export type HostStatements = ReadonlyMap<Id, HostStatement>;

/** What this host says of some of its endpoints. */
export function statePlaces(
  endpoints: readonly ProjectedEndpoint[],
  uses: PlaceUses,
  unready: readonly AbsentEndpoint[],
): StatedPlaces {
  const entries = endpoints.flatMap((granted): [Id, RunningPlace][] => {
    const said = uses.get(granted.id);
    if (said === null || (said === undefined && isVacant(granted))) return [];
    const { name, aliases } = said ?? granted;
    const isNewer = !runsAs(granted, { name, aliases });
    return [[granted.id, { name, aliases, ip: granted.ip, ...(isNewer && { isNewer }) }]];
  });
  const ids = new Set(entries.map(([id]) => id));
  const isWhole = JSON.stringify(entries).length <= MAX_PLACES_BYTES;
  return {
    running: Object.fromEntries(entries.filter(([, one]) => isWhole || one.isNewer)),
    isWhole,
    unready: unready.filter(({ id }) => ids.has(id)),
  };
}

/**
 * The places of a peer whose projection is newer than this host's: all its names count. An endpoint that this host does not know,
 * as of a container that was made anew, stands in for the one that the leader had granted to the peer at the same address.
 */
export function asNewer(places: StatedPlaces, { endpoints }: StatementPeer): StatedPlaces {
  const running = { ...places.running };
  const unready = places.unready && [...places.unready];
  const idAt = new Map(Object.entries(running).map(([id, { ip }]) => [ip, id]));
  for (const granted of endpoints) {
    // Rules give the host's own interface rights that do not go by its names.
    const id = granted.isHost ? granted.id : idAt.get(granted.ip) ?? granted.id;
    const said = places.running[id];
    if (said === undefined) continue;
    running[granted.id] = runsAs(granted, said) ? said : { ...said, isNewer: true };
    const absence = id === granted.id ? undefined : unready?.find((one) => one.id === id);
    if (absence !== undefined) unready?.push({ ...absence, id: granted.id });
  }
  return { ...places, running, unready };
}

/** What a statement changes of an endpoint of its host. Null: it has stopped. Undefined: nothing. */
export function statedUse(
  granted: ProjectedEndpoint,
  { running, isWhole }: StatedPlaces,
): EndpointNames | null | undefined {
  const said = running[granted.id];
  if (said === undefined) return isWhole && !isVacant(granted) ? null : undefined;
  return isVacant(granted) || (said.isNewer && !runsAs(granted, said)) ? said : undefined;
}

/** Whether the leader says all that the peer has said of its places. */
export function isKnownToLeader(
  places: StatedPlaces,
  { endpoints }: StatementPeer,
  absent: readonly AbsentEndpoint[],
): boolean {
  return endpoints.every((one) => statedUse(one, places) === undefined) &&
    (places.unready ?? []).every(({ id }) => absent.some((one) => one.id === id));
}

/** A digest of the leader's word about a peer. When it changes, only the peer knows whose word is the newer. */
export function basisOf({ address, endpoints }: StatementPeer): string {
  const word = endpoints.map((one) => [one.id, one.name, one.aliases, isVacant(one)]);
  return encodeBase64url(sha256(encodeUtf8(JSON.stringify([address, word]))));
}

/**
 * What a host with a leader keeps of a peer that has fallen silent. The peer's workloads may run on without its agent, so they
 * keep their names until the leader has news of the peer. Those on spares keep them until the leader has news of the spare.
 */
export function afterSilence(before: HostStatement, peer: StatementPeer): HostStatement {
  const basis = basisOf(peer);
  const hasNews = basis !== before.basis;
  const left = peer.endpoints.flatMap((granted): [Id, RunningPlace][] => {
    const use = before.places && statedUse(granted, before.places);
    return use && (!hasNews || granted.isSpare === true) ? [[granted.id, use]] : [];
  });
  const places = { running: Object.fromEntries(left), isWhole: false, unready: null };
  return {
    address: hasNews ? null : before.address,
    places: left.length > 0 ? places : null,
    basis,
  };
}

/** Whether a value from outside has only what the leader would accept. */
export function isStatedPlaces(value: unknown): value is StatedPlaces {
  if (!isObject(value)) return false;
  const { running, isWhole, unready } = value;
  return isSpareNames(running) && typeof isWhole === "boolean" &&
    (unready === null || Array.isArray(unready) && unready.every(isAbsentEndpoint));
}

/** Whether a value from a file is one. */
export function isHostStatement(value: unknown): value is HostStatement {
  return isObject(value) && typeof value.basis === "string" &&
    (value.address === null || typeof value.address === "string") &&
    (value.places === null || isStatedPlaces(value.places));
}

function isAbsentEndpoint(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { id, reason = "silent" } = value;
  return typeof id === "string" && isId(id) && typeof reason === "string" &&
    /^[a-z-]{1,32}$/.test(reason);
}

/** Whether the leader knows of no workload on it. */
function isVacant({ isSpare, isKept }: ProjectedEndpoint): boolean {
  return isSpare === true || isKept === true;
}

function runsAs(granted: ProjectedEndpoint, { name, aliases }: EndpointNames): boolean {
  return !isVacant(granted) && granted.name === name && granted.aliases.join() === aliases.join();
}
