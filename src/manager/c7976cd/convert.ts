/**
 * Gives a state of c7976cd the format of level 2.
 *
 * The result depends on the state alone: not on the clock, and not on how much of it came from a snapshot. Managers convert
 * at different positions of the log, and must agree at each later one.
 */
import { X509Certificate } from "node:crypto";
import { decodeBase64url, type Id, present } from "../../base/mod.ts";
import type * as model from "../../model/mod.ts";
import { GATEWAY_UNREPORTED } from "../../protocol/mod.ts";
import type { SnapshotContents } from "../state/mod.ts";
import type {
  OldCluster,
  OldEndpoint,
  OldNetwork,
  OldNode,
  OldRequestRecord,
  OldSnapshot,
  OldToken,
} from "./types.ts";

/** How long before its making a root became valid. */
const ROOT_BACKDATE_MS = 3_600_000;

/** An object that is the same in two states is the same in their results. */
export function convertState(state: OldSnapshot): SnapshotContents {
  const { timeMs, revision, cluster, waiting, nodeIndexes, slots, vnis } = state;
  return {
    v: 2,
    timeMs,
    steadyMs: timeMs,
    revision,
    autolock: { lockKey: null, revision: 0 },
    cluster: cluster === null ? null : convertCluster(cluster),
    nodes: byAge(state.nodes, ({ joinedAtMs }) => joinedAtMs).map(convertNode),
    networks: byAge(state.networks, ({ createdAtMs }) => createdAtMs).map(convertNetwork),
    endpoints: byAge(state.endpoints, ({ createdAtMs }) => createdAtMs).map(convertEndpoint),
    formerAddresses: [],
    tokens: byAge(state.tokens, ({ createdAtMs }) => createdAtMs).map(convertToken),
    operators: [],
    events: [],
    secrets: state.secrets.toSorted((left, right) => left.networkId < right.networkId ? -1 : 1),
    waiting,
    nodeIndexes,
    slots,
    vnis,
    generated: state.generated.map(convertRequest),
    keyed: state.keyed.map(convertRequest),
  };
}

const convertCluster = once((cluster: OldCluster) => {
  const root = new X509Certificate(decodeBase64url(present(cluster.authority.roots[0], "a root")));
  const sinceMs = Date.parse(root.validFrom) + ROOT_BACKDATE_MS;
  return {
    generation: 0,
    ...cluster,
    // The later limits limit nothing: no network's MTU changes, and no worker is refused.
    settings: { ...cluster.settings, workerSubnetPercent: 100, minUnderlayMtuBytes: 576 },
    rootHistory: { rootNumber: 0, sinceMs, replaced: [], knownTo: [], isDue: false, givenUp: [] },
  };
});

const convertNode = once((node: OldNode) => ({
  ...node,
  facts: { ...node.facts, gateway: GATEWAY_UNREPORTED },
  joinedAs: node.facts.hostname,
}));

const convertNetwork = once(({ keys, ...network }: OldNetwork) => ({
  ...network,
  internal: true,
  unguardedNodes: [],
  keys: keys === null ? null : {
    ...keys,
    epochs: keys.epochs.map(({ epoch, sinceMs }, place) => ({
      epoch,
      since: momentAt(sinceMs),
      supersededMs: keys.epochs[place - 1]?.sinceMs ?? null,
    })),
  },
}));

const convertEndpoint = once((endpoint: OldEndpoint) => ({ ...endpoint, aliases: [], ports: [] }));

const convertToken = once(({ createdAtMs, expiresAtMs, ...token }: OldToken) => ({
  ...token,
  created: momentAt(createdAtMs),
  lifetimeMs: expiresAtMs - createdAtMs,
}));

/**
 * The digest of a request has changed since, so no answer is ever given again. The record stays, so that its request id
 * is refused and the request is not done twice.
 */
const convertRequest = once((record: OldRequestRecord) => ({
  ...record,
  outcome: {
    ok: false,
    rejection: { code: "request-reused", message: "The request was made before the upgrade" },
  },
}));

/** c7976cd had one clock, which never went back. Steady time goes on from it. */
function momentAt(timeMs: number): model.Moment {
  return { timeMs, steadyMs: timeMs };
}

function byAge<Item extends { readonly id: Id }>(
  items: readonly Item[],
  madeAtMs: (item: Item) => number,
): Item[] {
  return items.toSorted((left, right) =>
    madeAtMs(left) - madeAtMs(right) || (left.id < right.id ? -1 : 1)
  );
}

/** Returns the same object for the same object. */
function once<Old extends object>(convert: (old: Old) => object): (old: Old) => object {
  const converted = new WeakMap<Old, object>();
  return (old) => {
    const result = converted.get(old) ?? convert(old);
    converted.set(old, result);
    return result;
  };
}
