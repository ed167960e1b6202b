import {
  type Bytes,
  type Clock,
  type Id,
  newId,
  type Random,
  type SecretBytes,
} from "../../../base/mod.ts";
import { checkCsr } from "../../../lib/ca/mod.ts";
import type { NodeFacts, NodePlace, RecoveryReport } from "../../../model/mod.ts";
import { Level, ownSiteName } from "../../../protocol/mod.ts";
import { type ClusterState, placeOf } from "../../state/mod.ts";
import { Issuer } from "../join/issuer.ts";
import { RejectedError } from "../rejected_error.ts";
import { openBackup } from "./backup.ts";
import { beginAnew } from "./recover_store.ts";

type Place = Pick<NodePlace, "site" | "publicAddresses">;

/** What {@linkcode restoreCluster} needs. */
export interface RestoreClusterOptions {
  /** The file that `agent backup` has written. */
  readonly backup: Uint8Array;
  /** The recovery key that it has printed. */
  readonly key: SecretBytes;
  /** Where the store is made; it must not exist yet. */
  readonly directory: string;
  /** PKCS #10 DER of the new manager's key. */
  readonly csr: Bytes;
  /** Facts of the host. */
  readonly facts: NodeFacts;
  /** Its site and public addresses, as far as a person has given them. */
  readonly place?: Place;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
}

/** A restored cluster, and what its only manager has to know of itself. */
export interface Restored {
  /** What became of the cluster. */
  readonly recovery: RecoveryReport;
  /** The node. */
  readonly nodeId: Id;
  /** Its site and public addresses. */
  readonly place: Place;
  /** DER, base64url. */
  readonly certificate: string;
  /** DER of each root, base64url. */
  readonly roots: readonly string[];
}

/**
 * Makes the store for the cluster's next incarnation from a backup, with a new host as its only manager.
 * The authority in the backup signs the host's certificate, so members trust it.
 *
 * @throws {BackupError} when the backup does not open
 * @throws {RejectedError} when the host cannot be a member, because a different one has its name
 */
export async function restoreCluster(options: RestoreClusterOptions): Promise<Restored> {
  const { backup, key, directory, csr, facts, clock, random } = options;
  const state = await openBackup(backup, key, random);
  const place = choosePlace(state, facts, options.place ?? {});
  const { publicKey } = checkCsr(csr);
  const nodeId = newId(random);
  const role = "manager";
  const { roots } = state.authority;
  const certificate = await new Issuer(clock, random).issueNode(state, {
    id: nodeId,
    role,
    publicKey,
  });
  const made = beginAnew(state, { to: directory, memberId: nodeId, clock, random }, {
    node: { id: nodeId, role, labels: {}, facts, certificate, ...place },
  });
  const recovery = { ...made, uncommitted: 0 };
  return { recovery, nodeId, place, certificate: certificate.certificate, roots };
}

/** No member can probe a restored host. In a wrong site the host would send in the clear, so it gets its own. */
function choosePlace(
  { sites, siteMembers, level }: ClusterState,
  { hostname }: NodeFacts,
  given: Place,
): Place {
  const [first, ...others] = siteMembers.keys();
  const site = given.site ??
    (others.length === 0 ? first : ownSiteName(hostname, [...sites.keys()]));
  const place = placeOf({ ...given, site });
  if (level >= Level.sites || Object.keys(place).length === 0) return place;
  throw new RejectedError({
    code: "upgrade-needed",
    message: `The backup has format level ${level}, which does not support sites. ` +
      "Restore it without --site and --public, then set them with `agent node update`",
  });
}
