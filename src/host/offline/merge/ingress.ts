/** Has ingress ports follow the readiness that this host knows. Pure. */
import type { IngressPort, ProjectedEndpoint, Projection } from "../../../model/mod.ts";
import { chooseBackends, ingressGroupsOf, isSamePort, readinessIn } from "../../../protocol/mod.ts";

/** Chooses a port's backends anew if this host knows better than the leader about one of its endpoints. */
export function withIngressBackends(
  projection: Projection,
  leader: Pick<Projection, "absent">,
): Projection {
  if (projection.absent === leader.absent || projection.ingress.length === 0) return projection;
  const [known, told] = [readinessIn(projection), readinessIn(leader)];
  const groups = projection.networks.flatMap(ingressGroupsOf)
    .filter(({ replicas, service }) =>
      replicas.some(({ id }) => known(id, service) !== told(id, service))
    );
  if (groups.length === 0) return projection;
  const ingress = projection.ingress.map((port) => {
    const group = groups.find(({ ports }) => ports.some((one) => isSamePort(one, port)));
    if (group === undefined) return port;
    const running = group.replicas.filter(({ isKept }) => !isKept);
    return leadTo(port, chooseBackends(running, known, group.service));
  });
  return { ...projection, ingress };
}

/** It adds no host, because the leader's lists also say to which hosts packets may go in the clear. */
function leadTo(port: IngressPort, backends: readonly ProjectedEndpoint[]): IngressPort {
  const divide = (standby: string[], key: "nodeId" | "vtepAddress") => {
    const serving = backends.flatMap((one) =>
      standby.includes(one[key]) ? standby.splice(standby.indexOf(one[key]), 1) : []
    );
    return { serving, standby };
  };
  const { nodeIds } = port;
  const { serving, standby } = divide([...port.vtepAddresses, ...port.standby], "vtepAddress");
  return {
    ...port,
    vtepAddresses: serving,
    standby,
    ...(nodeIds && { nodeIds: divide([...nodeIds.serving, ...nodeIds.standby], "nodeId") }),
  };
}
