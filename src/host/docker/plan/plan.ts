/** The plan: every difference between the record and Docker becomes an action or a fault. Pure, as is this whole folder. */
import { type DockerContainer, isCalled, ownerOf } from "../engine/objects.ts";
import { findGatewayFaults } from "../gateway/settings.ts";
import { isSameProject } from "../names/identity.ts";
import { connectionsOf, planContainer, planSidecar } from "./connections.ts";
import { findContainerFault, findSidecarFault } from "./container_faults.ts";
import { type EndpointsPlan, planEndpoints } from "./endpoints.ts";
import type { PlanFault } from "./faults.ts";
import { type NetworksPlan, planNetworks } from "./networks.ts";
import type { ContainerAction, DockerScene } from "./scene.ts";

/** What to do next, and what is wrong. */
export type Plan = NetworksPlan & EndpointsPlan;

/** A container has at most one action, and a later plan has its next. Its fault stays until the actions have removed the cause. */
export function plan(scene: DockerScene): Plan {
  const steps = scene.containers.map((container) => planOne(container, scene));
  const actions = steps.flatMap(([action]) => action ?? []);
  const leaving = new Set(
    actions.flatMap((one) => one.kind === "disconnect" || one.kind === "forget" ? one.network : []),
  );
  const [networks, endpoints] = [planNetworks(scene, leaving), planEndpoints(scene)];
  return {
    ...networks,
    ...endpoints,
    actions: [...networks.actions, ...endpoints.actions, ...actions],
    faults: [
      ...networks.faults,
      ...findGatewayFaults(scene.networks, scene.host.bridgeDefaults),
      ...steps.flatMap(([, fault]) => fault ?? []),
    ],
  };
}

function planOne(
  container: DockerContainer,
  scene: DockerScene,
): readonly [ContainerAction | null, PlanFault | null] {
  const isRecorded = ({ Id }: DockerContainer): boolean => scene.record.containers.has(Id);
  const named = ownerOf(container);
  if (named === undefined) {
    const all = connectionsOf(container, scene);
    const fault = isRecorded(container) ? findContainerFault(container, all, scene) : null;
    return [planContainer(container, all, scene), fault];
  }
  const owner = scene.containers.find((one) => isCalled(one, named)) ??
    scene.containers.find(({ Id }) => Id.startsWith(named));
  const isOurs = owner
    ? isRecorded(owner)
    : scene.containers.some((one) =>
      isRecorded(one) && isSameProject(one.Config.Labels, container.Config.Labels)
    );
  if (!isOurs) return [null, null];
  const all = owner ? connectionsOf(owner, scene) : [];
  return [planSidecar(container, owner, all), findSidecarFault(container, owner, all)];
}
