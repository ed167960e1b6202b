import type { KnownFault, Projection } from "../../model/mod.ts";
import { groupClashes } from "./group_clashes.ts";
import type { PodmanResolvers } from "./podman_resolvers.ts";
import type { NameServer } from "./server/name_server.ts";

/** Maximum number of clashes that are reported, so that two equal stacks leave room for other faults. */
const MAX_CLASHES = 8;

/** What is wrong with the names of this host's workloads. */
export function nameFaults(
  server: NameServer,
  podman: PodmanResolvers,
  projection: Projection | null,
  isProxy: (name: string) => boolean,
): readonly KnownFault[] {
  return [
    ...podman.problems().map(({ container, reason }): KnownFault => (
      { code: "bridge-names", subject: container, arguments: { reason } }
    )),
    ...server.clashes(isProxy).slice(0, MAX_CLASHES).map((
      { workload, stranger, ...clash },
    ): KnownFault =>
      stranger === undefined
        ? { code: "name-clash", subject: workload, arguments: clash }
        : { code: "name-mixed", subject: workload, arguments: { ...clash, stranger } }
    ),
    ...server.recordFaults().slice(0, MAX_CLASHES),
    ...server.bypasses().slice(0, MAX_CLASHES),
    ...groupClashes(projection).slice(0, MAX_CLASHES),
  ];
}
