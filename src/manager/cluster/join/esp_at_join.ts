/** Tests ESP for a host that joins a site with members, and offers it a site of its own if encryption needs that. */
import type { JoinRequest, Node } from "../../../model/mod.ts";
import {
  blockedEspWarnings,
  formatNotMoved,
  formatPublicCleartext,
  Level,
  siteOf,
} from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { RejectedError } from "../rejected_error.ts";
import type { Joiner } from "./site_probe.ts";
import type { TransportTests } from "./transport_tests.ts";

/** How long a join waits for members that are just starting. The joining host's connection lasts only 5 s. */
const START_TIMEOUT_MS = 1_000;

/** What the node's record keeps of the test. */
export type EspFinding = Pick<Node, "blockedEsp">;

/** What {@linkcode testEspAtJoin} needs. */
export interface EspAtJoinOptions {
  readonly state: () => ClusterState;
  readonly transports: TransportTests;
}

/**
 * Call it only after the joiner has proved its address, so that no stranger can direct probes elsewhere.
 *
 * @throws {RejectedError} `trial-needed` if the host should have a site of its own. A relay then answers its UDP probes,
 * and the host asks again, for a new site or for this one
 */
export async function testEspAtJoin(
  { state, transports }: EspAtJoinOptions,
  request: JoinRequest,
  { vtep, port, payload }: Joiner,
  { site, self }: { readonly site: string; readonly self: Node },
): Promise<EspFinding> {
  if (request.esp === undefined || state().level < Level.tenants) return {};
  const finding = { blockedEsp: { isSiteNamed: request.site !== undefined } };
  if (request.esp === "blocked") return finding;
  if (site === siteOf(self)) await transports.untilConnected([self.id], START_TIMEOUT_MS);
  const peer = transports.referenceIn(site);
  const target = { address: `${vtep}`, controlPort: port };
  if (peer === undefined || await transports.probe(peer, "esp", payload, target) !== "blocked") {
    return {};
  }
  if (finding.blockedEsp.isSiteNamed || !state().hasEncryptedNetworks) return finding;
  await transports.untilIpsecTested(START_TIMEOUT_MS);
  const relay = transports.relayFor(site);
  if (relay === undefined || state().obstacleToOwnSite(finding) !== null) return finding;
  if (!await transports.answer(relay, "udp", payload)) return finding;
  throw new RejectedError({
    code: "trial-needed",
    message: `ESP (IP protocol 50) is blocked between this host and ${peer.facts.hostname}`,
    details: {
      site,
      relayAddress: relay.facts.vtepAddress,
      ...(state().hasIngressPorts && { hasIngressPorts: true }),
    },
  });
}

/** What a host that has joined should know about its site. */
export function siteWarningsOf(state: ClusterState, node: Node): string[] {
  const peer = state.publicPeerOf(node);
  const warnings = peer ? [formatPublicCleartext([peer, node], state.sites.keys())] : [];
  if (node.blockedEsp === undefined || !state.hasEncryptedNetworks) return warnings;
  // Without its id, the host gets the answer that it got as a joining one.
  const { id: _, ...joining } = node;
  const obstacle = state.obstacleToOwnSite(joining) ??
    "the path between sites could not be confirmed";
  const outlook = formatNotMoved(obstacle);
  return [...warnings, ...blockedEspWarnings([{ node, outlook }], state.sites.keys())];
}
