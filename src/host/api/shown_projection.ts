/**
 * A projection as `GET /v1/self/projection` shows it. Only the kernel needs secrets, so not even this host's root sees them here.
 *
 * Only listed fields are shown. After a fallback, the stored projection may have secrets in fields that this program does not know.
 */
import { walk } from "../../base/mod.ts";
import type { ProjectedEncryption, ProjectedNetwork, Projection } from "../../model/mod.ts";
import type { ProjectionView } from "../../protocol/schema/mod.ts";

/** Whether each field is shown as it is. The compiler demands a row for each. */
type Rows<Whole> = { readonly [Field in keyof Whole]-?: boolean };

type Shown<Whole, Listed extends Rows<Whole>> = {
  [Field in keyof Whole as Listed[Field] extends true ? Field : never]: Whole[Field];
};

const PROJECTION = {
  incarnation: true,
  realPrefixes: true,
  podLinkLocal: true,
  openMetadata: true,
  ingressHosts: true,
  sites: true,
  workAlone: true,
  cipher: true,
  copiesDscp: true,
  keepsPlaces: true,
  revoked: true,
  v: true,
  clusterId: true,
  generation: true,
  addressPool: true,
  subnets: true,
  subnets6: true,
  lans: true,
  behindEndpoints: true,
  serviceRanges: true,
  membersInSubnets: true,
  plainVxlanPort: true,
  node: true,
  ingress: true,
  retained: true,
  installed: true,
  absent: true,
  goneUpTo: true,
  digest: true,
  // `shownOf` converts these.
  networks: false,
  transit: false,
  // These can hold secrets, or name them.
  tunnels: false,
  listings: false,
  publishedContainers: false,
  loanSecrets: false,
  loanChainId: false,
} as const satisfies Rows<Projection>;

const NETWORK = {
  id: true,
  rules: true,
  border: true,
  egress: true,
  ingress: true,
  multicast: true,
  internal: true,
  unguardedNodes: true,
  routes: true,
  services: true,
  records: true,
  name: true,
  vni: true,
  subnet: true,
  subnet6: true,
  mtuBytes: true,
  acceptedMtuBytes: true,
  port: true,
  kubernetes: true,
  spare: true,
  ipRange: true,
  compose: true,
  guardsBridges: true,
  banned: true,
  maxConnections: true,
  maxConnectionRate: true,
  operatorConnectionLimits: true,
  switchover: true,
  addedSubnets: true,
  shareLabels: true,
  logConnections: true,
  logOperatorId: true,
  spareHosts: true,
  signers: true,
  leftOut: true,
  isReverted: true,
  hasEphemeralHosts: true,
  // `shownOf` converts these.
  endpoints: false,
  encryption: false,
  // Only the connection log needs these.
  devices: false,
} as const satisfies Rows<ProjectedNetwork>;

/** The projection without any secret. */
export function shownOf(projection: Projection): ProjectionView {
  const { networks, transit } = projection;
  return {
    ...pick(projection, PROJECTION),
    networks: networks.map((network) => ({
      ...pick(network, NETWORK),
      endpoints: walk(network.endpoints),
      encryption: network.encryption && shownKeys(network.encryption),
    })),
    ...(transit &&
      {
        transit: { id: transit.id, port: transit.port, encryption: shownKeys(transit.encryption) },
      }),
  };
}

function shownKeys(
  { slot, epochs, holders, upTo }: ProjectedEncryption,
): NonNullable<ProjectionView["transit"]>["encryption"] {
  return { slot, epochs: epochs.map(({ epoch }) => epoch), holders, upTo };
}

function pick<Whole extends object, Listed extends Rows<Whole>>(
  whole: Whole,
  rows: Listed,
): Shown<Whole, Listed> {
  const listed: Readonly<Record<string, boolean>> = rows;
  const fields = Object.entries(whole).filter(([field]) => listed[field] === true);
  return Object.fromEntries(fields) as Shown<Whole, Listed>;
}
