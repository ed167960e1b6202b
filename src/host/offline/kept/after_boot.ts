/** What a projection still means after a boot. */
import type { Id } from "../../../base/mod.ts";
import type {
  ProjectedEncryption,
  ProjectedHolder,
  Projection,
  SiteHost,
} from "../../../model/mod.ts";
import { absenceOf, readinessRecordOf } from "../../../protocol/mod.ts";
import { exchangedKeysOf } from "../keys/peers.ts";

/** No leader has sent this digest, so a report of it confirms nothing. */
const NO_DIGEST = "A".repeat(43);

/** A hub has thousands of these. Those that stay are the same objects in the next copy, so they are not written again. */
const keylessHolders = new WeakMap<ProjectedHolder, ProjectedHolder>();
const keylessHosts = new WeakMap<SiteHost, SiteHost>();

/**
 * The projection without boot keys and reports: peers tell theirs anew. It has the secrets only of networks on which a peer can
 * do that. Drains and verdicts stay. A peer that boots or falls silent leaves the result as it is, and so costs no write. Pure.
 */
export function afterBoot(projection: Projection): Projection {
  const { node, networks, transit, sites, loanSecrets } = projection;
  const { absent: all = [], ...rest } = projection;
  const absent = all.flatMap((one) =>
    absenceOf(one.id, { ...readinessRecordOf(one), isSilent: false }) ?? []
  );
  const exchanged = new Set(exchangedKeysOf(projection).map(({ id }) => id));
  // The holders stay: a network is blocked on the far side only if it has peers there.
  const kept = (id: Id, { slot, epochs, holders }: ProjectedEncryption): ProjectedEncryption => ({
    slot,
    epochs: exchanged.has(id) ? epochs : [],
    holders: holders.map((one) =>
      keylessHolders.getOrInsertComputed(one, () => ({ ...one, bootKey: null, revision: 0 }))
    ),
    upTo: 0,
  });
  return {
    ...rest,
    node: { ...node, bootKey: null },
    networks: networks.map((network) => ({
      ...network,
      encryption: network.encryption && kept(network.id, network.encryption),
    })),
    ...(transit && { transit: { ...transit, encryption: kept(transit.id, transit.encryption) } }),
    ...(loanSecrets && {
      loanSecrets: {
        ...loanSecrets,
        secrets: loanSecrets.secrets.filter(({ id }) => exchanged.has(id)),
      },
    }),
    ...(sites &&
      {
        sites: {
          ...sites,
          hosts: sites.hosts.map((one) =>
            keylessHosts.getOrInsertComputed(one, () => ({ ...one, bootKey: null }))
          ),
        },
      }),
    ...(absent.length > 0 && { absent }),
    retained: [],
    installed: [],
    goneUpTo: 0,
    digest: NO_DIGEST,
  };
}
