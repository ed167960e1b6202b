import { type Clock, encodeBase64url, type Id, newId, type Random } from "../../base/mod.ts";
import { checkCsr, createRoot, issue } from "../../lib/ca/mod.ts";
import type { NodeFacts, NodePlace, Settings } from "../../model/mod.ts";
import { DEFAULT_SETTINGS, OWN_LEVEL, UNNAMED_LEVEL } from "../../protocol/mod.ts";
import { type Applied, ClusterState, placeOf, propose } from "../state/mod.ts";
import { createStore, openSingleStore } from "../store/mod.ts";
import { ClusterMachine } from "./cluster_machine.ts";
import { recordOf } from "./join/issuer.ts";
import { RejectedError } from "./rejected_error.ts";

/** What a new cluster begins with. */
export interface FoundOptions {
  /** Where the store is made; it must not exist yet. */
  readonly directory: string;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
  /** PKCS #10 DER of the first manager's key. */
  readonly csr: Uint8Array;
  /** Facts of the host. */
  readonly facts: NodeFacts;
  /** Its site and public addresses; absent: the default site, and none. */
  readonly place?: Pick<NodePlace, "site" | "publicAddresses">;
  /** Settings that differ from the defaults. */
  readonly settings: Partial<Settings>;
}

/** What the new cluster's first member has to know of itself. */
export interface Founded {
  /** The cluster. */
  readonly clusterId: Id;
  /** The node. */
  readonly nodeId: Id;
  /** DER, base64url. */
  readonly certificate: string;
  /** DER of the root, base64url. */
  readonly root: string;
}

/**
 * Makes a cluster of one manager: its authority, the manager's certificate, and the store with the
 * command that creates it all. Durable when it resolves.
 */
export async function foundCluster(options: FoundOptions): Promise<Founded> {
  const { directory, clock, random, facts } = options;
  const settings = { ...DEFAULT_SETTINGS, ...options.settings };
  const nowMs = clock.nowMs();
  const clusterId = newId(random);
  const nodeId = newId(random);
  const root = await createRoot({ clusterId, serial: random.bytes(16), nowMs });
  const certificate = await issue({
    root: root.certificate,
    rootKey: root.privateKey,
    publicKey: checkCsr(options.csr).publicKey,
    clusterId,
    role: "manager",
    id: nodeId,
    serial: random.bytes(16),
    nowMs,
    lifetimeMs: settings.certificateValidityMs,
  });
  const founded = {
    clusterId,
    nodeId,
    certificate: encodeBase64url(certificate),
    root: encodeBase64url(root.certificate),
  };
  const incarnation = newId(random);
  const level = Math.min(facts.featureLevel, OWN_LEVEL);
  const proposal = propose(ClusterState.empty(), {
    kind: "cluster.create",
    body: {
      ...(level > UNNAMED_LEVEL && { level }),
      clusterId,
      incarnation,
      authority: { roots: [founded.root], rootKey: encodeBase64url(root.privateKey) },
      settings,
      node: {
        id: nodeId,
        role: "manager",
        labels: {},
        ...placeOf(options.place ?? {}),
        facts,
        certificate: recordOf(certificate),
      },
    },
  }, {
    requestId: newId(random),
    principal: `manager:${nodeId}`,
    bodyHash: clusterId,
    from: nowMs,
    at: nowMs,
  });
  if ("rejection" in proposal) throw new RejectedError(proposal.rejection);
  createStore({ directory, incarnation, random, founder: nodeId });
  await writeFirstEntry(directory, proposal.entry, random);
  return founded;
}

async function writeFirstEntry(
  directory: string,
  entry: Uint8Array,
  random: Random,
): Promise<void> {
  const store = openSingleStore<Applied>({
    directory,
    machine: new ClusterMachine(),
    random,
    // The proposal below is rejected with the same error, and ends the founding.
    onFailure: () => {},
  });
  try {
    const { outcome } = await store.propose(entry);
    if (!outcome.ok) throw new RejectedError(outcome.rejection);
  } finally {
    await store.close();
  }
}
