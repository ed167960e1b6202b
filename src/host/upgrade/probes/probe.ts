/** What a trial tests from outside the agent, and how a host chooses those tests; pure. */
import type { Id } from "../../../base/mod.ts";
import type { Attachment, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { BY_NODE, hostsOf } from "../../../protocol/mod.ts";
import { CONTAINER_PREFIX } from "../../docker/mod.ts";

/** Maximum number of networks that a trial probes. */
const MAX_NETWORKS = 4;
/** Maximum number of workloads, or of peers, that one probe tries. */
const MAX_SAMPLES = 3;

/** One test. `workloads` are ids of attachments. It passes if any of its workloads or peers works. */
export type TrialProbe =
  | { readonly kind: "docker" }
  | { readonly kind: "attach"; readonly network: string }
  | {
    readonly kind: "dns";
    readonly network: string;
    readonly workloads: readonly Id[];
    /** Whether any of the workloads resolves through dockerd. The others may end during the trial. */
    readonly viaDockerd: boolean;
  }
  | {
    readonly kind: "peer";
    readonly network: string;
    readonly workloads: readonly Id[];
    readonly peers: readonly string[];
  };

/** Runs a probe once. Rejects with the cause if it fails, and soon after `signal` aborts. */
export type RunProbe = (probe: TrialProbe, signal: AbortSignal) => Promise<void>;

/** The probes worth trying on this host. They use only networks that it is already on. */
export function planProbes(
  projection: Projection | null,
  attachments: readonly Attachment[],
  { hasDocker }: { readonly hasDocker: boolean },
): readonly TrialProbe[] {
  const probes: TrialProbe[] = hasDocker ? [{ kind: "docker" }] : [];
  if (projection === null) return probes;
  const here = projection.node.id;
  const workloadsOn = ({ id }: ProjectedNetwork): readonly Id[] =>
    attachments.filter(({ interfaces }) => interfaces.some(({ networkId }) => networkId === id))
      .slice(0, MAX_SAMPLES).map(({ id }) => id);
  const rank = (network: ProjectedNetwork): number =>
    2 * Number(workloadsOn(network).length > 0) + Number(network.encryption !== null);
  const networks = projection.networks
    .filter(({ endpoints }) => BY_NODE.of(endpoints, here).some(({ isKept }) => !isKept))
    .toSorted((one, other) => rank(other) - rank(one)).slice(0, MAX_NETWORKS);
  for (const network of networks) {
    const workloads = workloadsOn(network);
    if (workloads.length === 0) continue;
    const viaDockerd = attachments.some((one) => workloads.includes(one.id) && usesDockerd(one));
    probes.push({ kind: "dns", network: network.name, workloads, viaDockerd });
    // Rules would count the pings, and suggest allowing them. The leader's checks cover such a network.
    const peers = network.rules === undefined ? peersOn(network, here) : [];
    if (peers.length > 0) probes.push({ kind: "peer", network: network.name, workloads, peers });
  }
  // In a spoke that has used up its quota, a new workload takes the address of a stopped one.
  const attachable = networks.find(({ endpoints }) =>
    !projection.node.isSpoke || !BY_NODE.of(endpoints, here).some(({ isKept }) => isKept)
  );
  if (attachable !== undefined) probes.push({ kind: "attach", network: attachable.name });
  return probes;
}

/** Whether a workload sends its DNS queries to dockerd's embedded resolver. */
export function usesDockerd({ container }: Attachment): boolean {
  return container?.startsWith(CONTAINER_PREFIX) ?? false;
}

/** Addresses of running workloads, each on a different host. */
function peersOn({ endpoints }: ProjectedNetwork, here: Id): readonly string[] {
  return hostsOf(endpoints).values()
    .filter(({ nodeId }) => nodeId !== here)
    .map(({ nodeId }) => BY_NODE.of(endpoints, nodeId).find((one) => !one.isKept && !one.isSpare))
    .flatMap((endpoint) => endpoint === undefined ? [] : [endpoint.ip])
    .take(MAX_SAMPLES).toArray();
}
