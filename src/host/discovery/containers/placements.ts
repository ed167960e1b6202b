/** A container can be on several networks of a socket. This joins what their listings say of it. Pure. */
import type { Id } from "../../../base/mod.ts";
import type {
  ContainerMetadata,
  ProjectedContainer,
  ProjectedEndpoint,
  SidecarMetadata,
  UnreadyReason,
} from "../../../model/mod.ts";
import { rankOf, worstOf } from "../../../protocol/mod.ts";
import type { JudgedContainer } from "../listing.ts";

/** What one item of a listing says of one container. */
export interface ContainerPlacement {
  readonly networkId: Id;
  /** The name of the container's node. */
  readonly host: string;
  readonly metadata: Omit<ContainerMetadata, "sidecars">;
  /** Absent: the item does not show it as running. A sidecar has the endpoint of the container whose namespace it uses. */
  readonly endpoint?: ProjectedEndpoint;
  /** Absent: it is ready, or it is not running. */
  readonly reason?: UnreadyReason | undefined;
  /** Whether its runtime or a service of the cluster may check its health. */
  readonly isChecked: boolean;
}

/** One of a container's addresses. */
export type ContainerPlace = Required<Pick<ContainerPlacement, "networkId" | "endpoint">>;

/** A container on all networks of a socket. */
export interface JoinedContainer extends Omit<ContainerPlacement, "networkId" | "endpoint"> {
  /** All of those that list it. */
  readonly networkIds: readonly Id[];
  /** Where a proxy reaches it best. Empty: it has stopped. */
  readonly places: readonly ContainerPlace[];
}

/** The reasons that say something only of the container that owns an endpoint, and nothing of its sidecars. */
const OWNERS_REASONS: readonly UnreadyReason[] = [
  "starting",
  "unhealthy",
  "check-failed",
  "unchecked",
  "paused",
];

/** The reasons that replace a container's verdict, and the verdicts that must outlast them. */
const ENDINGS: readonly UnreadyReason[] = ["stopping", "unreachable", "lost"];
const FAILURES: readonly UnreadyReason[] = ["starting", "unhealthy", "paused"];

/** The container of an item, and its sidecars. */
export function placementsOf(
  networkId: Id,
  item: ProjectedContainer | JudgedContainer,
): readonly ContainerPlacement[] {
  const { hostname: host, metadata } = item;
  const { endpoint, reason, isChecked = false }: Partial<JudgedContainer> = item;
  const inherited = OWNERS_REASONS.some((one) => one === reason) ? undefined : reason;
  const ofSidecar = (sidecar: SidecarMetadata): ContainerPlacement => {
    const { trouble } = sidecar;
    const placement = { networkId, host, metadata: ownPartOf(sidecar), isChecked: true };
    if (endpoint === undefined || trouble === "stopped") return placement;
    return { ...placement, endpoint, reason: worstOf([inherited, trouble]) };
  };
  const hasCheck = isChecked || metadata.details?.hasHealthCheck !== false;
  return [
    {
      networkId,
      host,
      metadata: ownPartOf(metadata),
      ...(endpoint && { endpoint }),
      reason,
      isChecked: hasCheck,
    },
    ...(metadata.sidecars ?? []).map(ofSidecar),
  ];
}

/**
 * Joins the placements of one container. Null: there are none.
 *
 * @param formerReason why it was not ready so far
 */
export function joinPlacements(
  placements: readonly ContainerPlacement[],
  formerReason: UnreadyReason | undefined,
): JoinedContainer | null {
  const ordered = placements.toSorted((one, other) =>
    troubleOf(one) - troubleOf(other) || one.networkId.localeCompare(other.networkId)
  );
  const [best] = ordered;
  if (best === undefined) return null;
  const networkIds = [...new Set(ordered.map(({ networkId }) => networkId))].sort();
  const places = ordered.filter((one) => troubleOf(one) === troubleOf(best))
    .flatMap(({ networkId, endpoint }) => endpoint ? [{ networkId, endpoint }] : []);
  // A container that could not serve does not become a last resort because it is told to stop, or because its host dies.
  const keepsReason = ENDINGS.some((one) => one === best.reason) &&
    FAILURES.some((one) => one === formerReason);
  // Each network shares its own prefixes.
  const metadata = networkIds.length === 1 ? best.metadata : {
    ...best.metadata,
    labels: Object.fromEntries(
      ordered.toReversed().flatMap((one) => Object.entries(one.metadata.labels)),
    ),
  };
  return {
    host: best.host,
    metadata,
    reason: keepsReason ? formerReason : best.reason,
    isChecked: best.isChecked,
    networkIds,
    places,
  };
}

/** A change of a sidecar, or of its state, is no change of a container's metadata. */
function ownPartOf(metadata: ContainerMetadata & SidecarMetadata): ContainerPlacement["metadata"] {
  const { sidecars, trouble, ...own } = metadata;
  return (sidecars ?? trouble) === undefined ? metadata : own;
}

/** Lower is better. */
function troubleOf({ endpoint, reason }: ContainerPlacement): number {
  return endpoint === undefined ? Number.MAX_SAFE_INTEGER : rankOf(reason);
}
