/** What a container lacks, with advice. These rules look at results, whatever has caused them. */
import { oneLine } from "../../../base/mod.ts";
import { type DockerContainer, hasRestartPolicy, isRunning, nameOf } from "../engine/objects.ts";
import { composeServiceOf } from "../names/identity.ts";
import type { ContainerConnection } from "./connections.ts";
import type { DockerFaultCode, PlanFault } from "./faults.ts";
import type { DockerScene } from "./scene.ts";

/** Maximum length of dockerd's own reason in a message. */
const REASON_LENGTH = 300;

type Lack = readonly [DockerFaultCode, string] | undefined;

/** The gravest fault of a container that has its own namespace. */
export function findContainerFault(
  container: DockerContainer,
  all: readonly ContainerConnection[],
  scene: DockerScene,
): PlanFault | null {
  return faultOf(
    container,
    isRunning(container)
      ? lackOfNetwork(container, all) ?? lackOfPort(container, all, scene) ??
        lackOfNames(container, all)
      : lackOfStopped(container, all),
  );
}

/** A container that starts again gets a new namespace, and its sidecars stay in the old one. `all` has the owner's networks. */
export function findSidecarFault(
  sidecar: DockerContainer,
  owner: DockerContainer | undefined,
  all: readonly ContainerConnection[],
): PlanFault | null {
  const detached = (text: string): PlanFault | null => faultOf(sidecar, ["sidecar-detached", text]);
  if (!isRunning(sidecar) && sidecar.State.Error === "") return null;
  if (owner && all.some(({ droppedBy }) => droppedBy)) {
    const name = nameOf(owner);
    return detached(`a sidecar of ${name}, which has lost a network. Recreate both containers`);
  }
  if (!isRunning(sidecar)) return faultOf(sidecar, lackOfStopped(sidecar, []));
  if (!owner) {
    const text = "in the network namespace of a container that was removed";
    return detached(`${text}. ${toRecreate(sidecar)}`);
  }
  const startOf = ({ State }: DockerContainer): number => Date.parse(State.StartedAt ?? "");
  if (isRunning(owner) && !(startOf(owner) > startOf(sidecar))) return null;
  const [name, own] = [nameOf(owner), nameOf(sidecar)];
  return detached(
    `lost network access when ${name} stopped. Run \`docker start ${name} && docker restart ${own}\``,
  );
}

function faultOf(container: DockerContainer, lack: Lack): PlanFault | null {
  return lack ? { code: lack[0], container: nameOf(container), text: lack[1] } : null;
}

function lackOfStopped(container: DockerContainer, all: readonly ContainerConnection[]): Lack {
  if (container.State.Error === "") return undefined;
  const [cause, advice] = [causeIn(container.State.Error), toRecreate(container)];
  const dropped = all.filter(({ droppedBy }) => droppedBy);
  if (dropped.length > 0) {
    const text = `failed to start (${cause}), and would start again without ${describe(dropped)}`;
    return [
      "container-network-dropped",
      `${text}, which Docker has dropped. Fix the cause. ${advice}`,
    ];
  }
  const withdrawn = all.map((one) => lackOfWithdrawn(container, one)).find(Boolean);
  if (withdrawn) return withdrawn;
  const stale = all.find(({ isStale }) => isStale);
  if (stale) {
    const text = `cannot start, because Docker's network ${stale.name} was deleted. ${advice}`;
    return ["container-network-deleted", text];
  }
  if (!hasRestartPolicy(container)) return undefined;
  return [
    "container-start-failed",
    `stopped despite a restart policy (${cause}). Fix the cause, then run ` +
    `\`docker start ${nameOf(container)}\``,
  ];
}

function lackOfNetwork(container: DockerContainer, all: readonly ContainerConnection[]): Lack {
  const dropped = all.filter(({ droppedBy }) => droppedBy);
  if (dropped[0]?.droppedBy) {
    return [
      "container-network-dropped",
      `running without ${describe(dropped)}, which Docker dropped after a failed start ` +
      `(${causeIn(dropped[0].droppedBy)}). Fix the cause. ${toRecreate(container)}`,
    ];
  }
  const missing = all.find(({ isUp }) => !isUp);
  if (missing) {
    const text = `running without the network ${missing.name}. ${toRecreate(container)}`;
    return lackOfWithdrawn(container, missing) ?? ["container-network-missing", text];
  }
  const moved = all.find((one) => one.moved);
  return moved && [
    "container-address-changed",
    `reconnected to ${moved.name} with a new address, because ${moved.moved?.from} was taken. ` +
    `Its programs may still use the former one. Run \`docker restart ${nameOf(container)}\``,
  ];
}

function lackOfWithdrawn(container: DockerContainer, { name, state }: ContainerConnection): Lack {
  const subject = `${
    isRunning(container) ? "running" : "cannot start"
  } without the network ${name}`;
  if (state?.kind === "forbidden") {
    return [
      "container-network-forbidden",
      `${subject}, which this host may no longer join. Restore the host's labels or its ` +
      "--allow-node entry on a manager, and the agent reconnects the container",
    ];
  }
  if (state?.isGone) {
    const advice = state.target
      ? `A new network has that name. To join it, recreate the container. ${toRecreate(container)}`
      : "Remove the container, or create the network and then the container again";
    return ["container-network-deleted", `${subject}, which was deleted. ${advice}`];
  }
  if (state?.kind !== "unknown") return undefined;
  return [
    "container-network-unknown",
    `${subject}, which the cluster no longer has, as after a restore. Create the network and ` +
    "then the container again, or recreate the container without that network",
  ];
}

function lackOfPort(
  container: DockerContainer,
  all: readonly ContainerConnection[],
  scene: DockerScene,
): Lack {
  const ports = scene.host.ports.get(container.NetworkSettings.SandboxKey ?? "");
  const restart = `Run \`docker restart ${nameOf(container)}\``;
  if (ports?.some(({ isCutOff }) => isCutOff)) {
    return [
      "container-cut-off",
      `cut off from Docker's bridges since this host's removal. ${restart}`,
    ];
  }
  const open = all.filter(({ name }) =>
    scene.networks.some((one) => one.Name === name && !one.Internal)
  )
    .map(({ networkId }) => scene.projected(networkId ?? ""));
  // With a bridge of Docker among its networks, a container has no port on `docker_gwbridge`.
  if (open.length === 0 || open.includes(undefined)) return undefined;
  if (open.every((network) => network?.internal)) {
    return [
      "container-no-egress",
      `without egress, because the cluster's network ${open[0]?.name} is internal, although ` +
      "Docker's is not. For egress, create a network with a new name",
    ];
  }
  const { egressFault, gatewayBridge } = scene.host;
  if (ports?.some(({ bridge }) => bridge === gatewayBridge) === false) {
    const text = "without its interface on docker_gwbridge, so without egress and published ports";
    return ["container-no-gateway", `${text}. ${restart}`];
  }
  return egressFault
    ? ["container-no-egress", `without egress, because ${egressFault}`]
    : undefined;
}

function lackOfNames(container: DockerContainer, all: readonly ContainerConnection[]): Lack {
  const network = all.find(({ aliases }) => aliases === null);
  return network && [
    "container-no-aliases",
    `connected to ${network.name} without aliases. The service name works, but the Compose ` +
    `file's other aliases and fixed addresses do not. ${toRecreate(container)}`,
  ];
}

function describe(networks: readonly ContainerConnection[]): string {
  const names = networks.map(({ name }) => name).sort();
  return `the network${names.length > 1 ? "s" : ""} ${names.join(", ")}`;
}

/** Each layer of dockerd puts its own words and ids in front of an error, so the cause comes last. */
function causeIn(error: string): string {
  const text = oneLine(error)
    .replace(/^.*driver failed programming external connectivity on endpoint \S+ \(\w+\): /, "")
    .replaceAll(/\b([\da-f]{12})[\da-f]{52}\b/g, "$1");
  const characters = [...text];
  return characters.length > REASON_LENGTH ? `…${characters.slice(-REASON_LENGTH).join("")}` : text;
}

function toRecreate({ Config }: DockerContainer): string {
  return composeServiceOf(Config.Labels) === undefined
    ? "Remove the container, and run it again"
    : "In the project's directory, run `docker compose up -d --no-deps --force-recreate SERVICE`";
}
