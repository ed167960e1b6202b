/** dockerd answers no request until it has started the containers with a restart policy. So only the record knows which they are. Pure. */
import type { Id } from "../../../base/mod.ts";
import type { KnownContainer } from "../names/identity.ts";
import type { RecordContent } from "./entries.ts";

/** A container that dockerd will start at its own next start, on one cluster network. */
export interface BootContainer extends KnownContainer {
  readonly networkId: Id;
}

/** Each such container, once for each of its cluster networks. */
export function startingAtBoot({ containers }: RecordContent): readonly BootContainer[] {
  return [...containers.values()].flatMap(({ name, isShared, startsAtBoot, networks }) =>
    networks.flatMap(({ networkId }) =>
      startsAtBoot && networkId ? [{ networkId, name, isShared }] : []
    )
  );
}

/** Those that share a network with a different one. */
export function startingTogether(record: RecordContent): readonly BootContainer[] {
  const byNetwork = Map.groupBy(startingAtBoot(record), ({ networkId }) => networkId);
  return [...byNetwork.values()].filter((all) => all.length > 1).flat();
}
