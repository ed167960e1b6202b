import { isObject } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type {
  Endpoint,
  Network,
  Node,
  Operator,
  Outcome,
  RequestRecord,
  Site,
  Token,
} from "../../../model/mod.ts";
import { OWN_LEVEL, SWITCHOVER_STEPS, UNNAMED_LEVEL } from "../../../protocol/mod.ts";
import { rootHistory } from "../authority/root_history.ts";
import { array, type Check, flag, integer, nullable, object, oneOf, text } from "../check.ts";
import type { RoundRobinState } from "../networks/round_robin.ts";
import { optionChecks } from "../networks/options.ts";
import { subnet } from "../networks/subnet.ts";
import { operatorConnectionLimits, operatorLimits } from "../operator_limits/checks.ts";
import { rejectValue } from "../rejected.ts";
import { savedRollout } from "../rollout/checks.ts";
import { kubernetesRanges } from "../routes/checks.ts";
import { settings } from "../settings.ts";
import type { Cluster } from "../tables.ts";
import { MAX_LISTING_SETS } from "../spec/ownership.ts";
import {
  alias,
  aliases,
  allowedNodes,
  authority,
  certificateRecord,
  endpointName,
  id,
  key32,
  labelKeys,
  labels,
  mac,
  machineClaims,
  moment,
  mtuBytes,
  name,
  nodeFacts,
  nodeIds,
  operatorRole,
  overlayAddress,
  ports,
  publicAddresses,
  revision,
  role,
  sha256Text,
  site,
  time,
  workloadId,
} from "../validate.ts";
import { bootKey, keys, loanChains, loanSeed, savedTransit } from "./snapshot_keys.ts";

const ANY = Number.MAX_SAFE_INTEGER;

const cluster: Check<Cluster> = object({
  clusterId: id,
  incarnation: id,
  generation: integer(0, ANY),
  authority,
  rootHistory,
  settings,
  settingsRevision: revision,
}, {});

export const node: Check<Node> = object({
  id,
  index: integer(1, 65535),
  role,
  labels,
  facts: nodeFacts,
  certificates: array(certificateRecord, 1, 2),
  bootKey: nullable(bootKey),
  underlayRevision: revision,
  tokenId: nullable(id),
  joinedAs: text(1, 253),
  joinedAtMs: time,
  revision,
}, {
  claimedLabels: labelKeys,
  site,
  publicAddresses,
  relay: flag,
  isSpoke: flag,
  ownHostname: text(1, 253),
  blockedEsp: object({ isSiteNamed: flag }, {}),
  removeAfterMs: time,
  lacksEchoes: flag,
  machine: machineClaims,
});

export const savedSite: Check<Site> = object(
  { name: site, isSpoke: flag, createdAtMs: time, revision },
  { confirmation: oneOf("confirmed", "wanted") },
);

export const network: Check<Network> = object({
  id,
  name: endpointName,
  vni: integer(4096, 2 ** 24 - 1),
  subnet: subnet(8, 29),
  labels,
  mtuBytes: nullable(mtuBytes),
  allowedNodes,
  unguardedNodes: nodeIds,
  keys: nullable(keys),
  createdAtMs: time,
  revision,
  internal: flag,
}, {
  kubernetes: kubernetesRanges,
  set: name,
  listedBy: array(name, 1, MAX_LISTING_SETS),
  exclusive: flag,
  connectionLog: object({ sinceMs: time }, { operatorId: id }),
  switchover: object({
    step: oneOf(...SWITCHOVER_STEPS),
    revision,
    vni: integer(1, 4094),
    givenUp: array(id, 0, 65535),
    near: array(id, 0, 65535),
  }, { formerMtuBytes: nullable(mtuBytes), isCancelled: flag }),
  mtuReduction: object({ formerMtuBytes: nullable(mtuBytes), revision }, {}),
  cancelledEpoch: integer(1, Number.MAX_SAFE_INTEGER),
  operatorConnectionLimits,
  nextPodPrefix: integer(0, 65535),
  ...optionChecks,
});

export const endpoint: Check<Endpoint> = object({
  id,
  networkId: id,
  nodeId: id,
  name: nullable(endpointName),
  ip: overlayAddress,
  mac,
  createdAtMs: time,
  revision,
  aliases,
  ports,
}, {
  workloadId,
  hostname: alias,
  isHost: flag,
  hasPods: flag,
  isSpare: flag,
  spoke: site,
  kept: object({ name: nullable(endpointName), aliases, ports }, {}),
});

export const token: Check<Token> = object({
  id,
  secretHash: sha256Text,
  role,
  created: moment,
  lifetimeMs: integer(0, ANY),
  usesLeft: integer(0, 100_000),
  revision,
}, {
  operatorId: id,
  rootNumber: revision,
  labels,
  site,
  isSpoke: flag,
  needsApproval: flag,
  removeAfterMs: time,
  pinnedRoot: revision,
  generation: revision,
  extended: moment,
  usesGranted: integer(1, 100_000),
  replacesNode: id,
});

export const operator: Check<Operator> = object({
  id,
  name,
  role: operatorRole,
  secretHash: sha256Text,
  spkiHash: nullable(sha256Text),
  created: moment,
  lifetimeMs: integer(0, ANY),
  revision,
}, { extended: moment, limits: operatorLimits });

/** `apply` has made this answer, so its content is not checked again. */
const outcome: Check<Outcome> = (value, at) => {
  if (!isObject(value) || typeof value.ok !== "boolean") rejectValue(at, "Invalid request outcome");
  if (!isObject(value.ok ? value.value : value.rejection)) {
    rejectValue(at, "Invalid request outcome");
  }
  return value as unknown as Outcome;
};

export const request: Check<RequestRecord> = object({
  requestId: text(1, 128),
  principal: text(1, 128),
  bodyHash: text(1, 128),
  expiresAtMs: integer(0, ANY),
  outcome,
}, {});

function roundRobin(first: number, last: number): Check<RoundRobinState> {
  const value = integer(first, last);
  return object({ next: value, freed: array(value, 0, ANY) }, {});
}

/** The members of a snapshot that are not lists. */
export const head = object({
  /** The format level of the cluster. */
  v: integer(UNNAMED_LEVEL, OWN_LEVEL),
  timeMs: time,
  steadyMs: time,
  revision,
  autolock: object({ lockKey: nullable(key32), revision }, {}),
  cluster: nullable(cluster),
  nodeIndexes: roundRobin(1, 65535),
  slots: roundRobin(0, SLOTS - 1),
  vnis: roundRobin(4096, 2 ** 24 - 1),
}, { transit: savedTransit, loanSeed, loanChains, rollout: savedRollout });
