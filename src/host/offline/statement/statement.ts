/** What a host says of itself, and how long a peer goes by it. All pure. */
import {
  encodeBase64url,
  encodeUtf8,
  type Id,
  isAlias,
  isId,
  isObject,
  isWorkloadId,
  sha256,
} from "../../../base/mod.ts";
import type {
  AbsentEndpoint,
  EndpointNames,
  ProjectedEndpoint,
  WorkloadVerdict,
} from "../../../model/mod.ts";
import { CHECK_STATES, MAX_CHECKS, unreadyOf, workloadIdentityOf } from "../../../protocol/mod.ts";
import type { PlaceOccupant, PlaceUses } from "../../ports.ts";
import { isSpareNames } from "../names/name_message.ts";
import type { StatementPeer } from "./peers.ts";

/** Maximum size of the places in a statement, as JSON: a peer of release 0.4.0 gets them in one datagram. */
const MAX_PLACES_BYTES = 40 * 1024;

/** The names and the identity of an endpoint that runs. */
export interface RunningPlace extends EndpointNames, PlaceOccupant {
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
  /** The verdicts as release 0.4.0 has them. Null: the leader's word holds, but for the checks in `verdicts`. */
  readonly unready: readonly AbsentEndpoint[] | null;
  /** Absent: the host is of release 0.4.0. */
  readonly verdicts?: readonly WorkloadVerdict[];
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
  all: readonly WorkloadVerdict[],
): StatedPlaces {
  const entries = endpoints.flatMap((granted): [Id, RunningPlace][] => {
    const said = uses.get(granted.id);
    if (said === null || (said === undefined && isVacant(granted))) return [];
    const { name, aliases } = said ?? granted;
    const place = {
      name,
      aliases,
      ...workloadIdentityOf(said ?? granted),
      ip: granted.ip,
      ...(said?.predecessorId && { predecessorId: said.predecessorId }),
    };
    return [[granted.id, runsAs(granted, place) ? place : { ...place, isNewer: true }]];
  });
  const ids = new Set(entries.map(([id]) => id));
  const verdicts = all.filter(({ id }) => ids.has(id));
  const verdictBytes = JSON.stringify(verdicts).length;
  const fits = (some: unknown): boolean =>
    JSON.stringify(some).length + verdictBytes <= MAX_PLACES_BYTES;
  // Identities that only repeat the leader's word are the first to go.
  const whole = fits(entries) ? entries : entries.map((
    [id, one],
  ): [Id, RunningPlace] => [
    id,
    one.isNewer ? one : { ...one, workloadId: undefined, hostname: undefined },
  ]);
  const isWhole = whole === entries || fits(whole);
  return {
    running: Object.fromEntries(whole.filter(([, one]) => isWhole || one.isNewer)),
    isWhole,
    unready: unreadyOf(verdicts),
    ...(verdictBytes <= MAX_PLACES_BYTES / 2 && { verdicts }),
  };
}

/**
 * The places of a peer whose projection is newer than this host's: all its names count. An endpoint that this host does not know,
 * as of a container that was made anew, stands in for the one that the leader had granted to the peer at the same address.
 */
export function asNewer(places: StatedPlaces, { endpoints }: StatementPeer): StatedPlaces {
  const running = { ...places.running };
  const successors = new Map<Id, Id>();
  const idAt = new Map(Object.entries(running).map(([id, { ip }]) => [ip, id]));
  for (const granted of endpoints) {
    // Rules give the host's own interface rights that do not go by its names.
    const id = granted.isHost ? granted.id : idAt.get(granted.ip) ?? granted.id;
    const said = places.running[id];
    if (said === undefined) continue;
    running[granted.id] = runsAs(granted, said) ? said : { ...said, isNewer: true };
    if (id !== granted.id) successors.set(id, granted.id);
  }
  const forBoth = <Said extends { readonly id: Id }>(all: readonly Said[]): Said[] =>
    all.flatMap((one) => {
      const id = successors.get(one.id);
      return id === undefined ? [one] : [one, { ...one, id }];
    });
  const { unready, verdicts } = places;
  return {
    ...places,
    running,
    unready: unready && forBoth(unready),
    ...(verdicts && { verdicts: forBoth(verdicts) }),
  };
}

/** What a statement changes of an endpoint of its host. Null: it has stopped. Undefined: nothing. */
export function statedUse(
  granted: ProjectedEndpoint,
  { running, isWhole }: StatedPlaces,
): RunningPlace | null | undefined {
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
  const entryOf = (id: Id): AbsentEndpoint | undefined => absent.find((one) => one.id === id);
  return endpoints.every((one) => statedUse(one, places) === undefined) &&
    (places.unready ?? []).every(({ id }) => entryOf(id) !== undefined) &&
    (places.verdicts ?? []).every(({ id, checks = [] }) =>
      checks.every(({ check, state }) =>
        (state === "ready") !== (entryOf(id)?.checks?.some((one) => one.check === check) ?? false)
      )
    );
}

/** A digest of the leader's word about a peer. When it changes, only the peer knows whose word is the newer. */
export function basisOf({ address, endpoints }: StatementPeer): string {
  const word = endpoints.map((one) => [one.id, one.name, one.aliases, isVacant(one)]);
  return encodeBase64url(sha256(encodeUtf8(JSON.stringify([address, word]))));
}

/**
 * What a host with a leader keeps of a peer that has fallen silent. The peer's workloads may run on without its agent, so they
 * keep their names until the leader has news of the peer. Those on spares keep them until the leader has news of the spare.
 * The results of checks stay as long as the names: the leader has only older ones.
 */
export function afterSilence(before: HostStatement, peer: StatementPeer): HostStatement {
  const basis = basisOf(peer);
  const hasNews = basis !== before.basis;
  const left = peer.endpoints.flatMap((granted): [Id, RunningPlace][] => {
    const use = before.places && statedUse(granted, before.places);
    return use && (!hasNews || granted.isSpare === true) ? [[granted.id, use]] : [];
  });
  const verdicts = hasNews ? [] : before.places?.verdicts?.filter(({ checks }) => checks) ?? [];
  const places = {
    running: Object.fromEntries(left),
    isWhole: false,
    unready: null,
    ...(verdicts.length > 0 && { verdicts }),
  };
  return {
    address: hasNews ? null : before.address,
    places: left.length + verdicts.length > 0 ? places : null,
    basis,
  };
}

/** Whether a value from outside has only what the leader would accept. */
export function isStatedPlaces(value: unknown): value is StatedPlaces {
  if (!isObject(value)) return false;
  const { running, isWhole, unready, verdicts = [] } = value;
  return isSpareNames(running) && Object.values(running).every(isIdentity) &&
    typeof isWhole === "boolean" &&
    (unready === null || Array.isArray(unready) && unready.every(isAbsentEndpoint)) &&
    Array.isArray(verdicts) && verdicts.every(isVerdict);
}

/** Whether a value from a file is one. */
export function isHostStatement(value: unknown): value is HostStatement {
  return isObject(value) && typeof value.basis === "string" &&
    (value.address === null || typeof value.address === "string") &&
    (value.places === null || isStatedPlaces(value.places));
}

function isIdentity(value: object): boolean {
  const { workloadId, predecessorId, hostname }: Readonly<Record<string, unknown>> = { ...value };
  return [workloadId, predecessorId].every((id) =>
    id === undefined || typeof id === "string" && isWorkloadId(id)
  ) &&
    (hostname === undefined || typeof hostname === "string" && isAlias(hostname));
}

function isAbsentEndpoint(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { id, reason = "silent" } = value;
  return typeof id === "string" && isId(id) && typeof reason === "string" &&
    /^[a-z-]{1,32}$/.test(reason);
}

function isVerdict(value: unknown): boolean {
  if (!isObject(value) || !isAbsentEndpoint(value)) return false;
  const { checks = [] } = value;
  return Array.isArray(checks) && checks.length <= MAX_CHECKS.count &&
    checks.every((one) =>
      isObject(one) && typeof one.check === "string" && CHECK_STATES.some((is) => is === one.state)
    );
}

/** Whether the leader knows of no workload on it. */
function isVacant({ isSpare, isKept }: ProjectedEndpoint): boolean {
  return isSpare === true || isKept === true;
}

/** An identity counts only if both sides have one: the leader or the host may be of an earlier release. */
function runsAs(
  granted: ProjectedEndpoint,
  { name, aliases, workloadId, predecessorId }: RunningPlace,
): boolean {
  return !isVacant(granted) && granted.name === name && granted.aliases.join() === aliases.join() &&
    predecessorId === undefined &&
    (workloadId === undefined || workloadId === (granted.workloadId ?? workloadId));
}
