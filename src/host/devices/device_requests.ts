/** What the leader and the local API ask of a device host. It is loaded at the first such request. */
import { type Frame, type Id, itemOf, type Logger, messageOf, walk } from "../../base/mod.ts";
import type { DeviceReport, ProjectedTunnel, Projection } from "../../model/mod.ts";
import { DEVICES } from "../../protocol/mod.ts";
import { HostError } from "../host_error.ts";
import { answerOrder } from "../leader/answer_order.ts";
import type { LeaderLink } from "../leader/leader_link.ts";
import type { DesiredState } from "../offline/mod.ts";
import type { DeviceKernel, Overlay } from "../ports.ts";

/** Maximum length of a problem: the leader refuses a longer one. */
const MAX_PROBLEM_LENGTH = 1000;

/** What these requests need of the host's agent. */
export interface DeviceRequestPorts {
  readonly desired: Pick<DesiredState, "leader" | "kept" | "changed">;
  readonly overlay: Pick<Overlay, "settled" | "devices">;
  readonly link: Pick<LeaderLink, "request">;
  readonly logger: Logger;
}

type Answer = Pick<DeviceReport, "problem" | "devices">;

/** Answers a `DeviceOrder` of the leader. Never rejects. */
export async function answerDeviceOrder(
  header: Frame["header"],
  ports: DeviceRequestPorts,
): Promise<void> {
  const { orderId, networkId } = header;
  if (typeof orderId !== "string" || typeof networkId !== "string") return;
  const answer = await answerTo(networkId, header, ports).catch((error) =>
    verdict(messageOf(error))
  );
  await answerOrder(ports.link, "devices", { v: 1, orderId, ...answer }).catch((error) =>
    ports.logger.warn("Cannot answer the leader's question about devices", {
      reason: messageOf(error),
    })
  );
}

/** Cuts a device off until it is renewed. It needs no leader. Both arguments are a name or an ID. @throws {HostError} */
export async function blockDevice(
  network: string,
  name: string,
  ports: DeviceRequestPorts,
): Promise<void> {
  const { desired, overlay } = ports;
  const projection = desired.leader.value;
  const found = projection?.networks.find((one) => one.id === network || one.name === network);
  const lastResort = `To cut off all devices, stop the agent and run \`ip netns delete agent-${
    found?.name ?? network
  }.devices\``;
  if (projection === null) {
    throw new HostError(
      "unavailable",
      `This host has not loaded its devices yet. Try again. ${lastResort}`,
    );
  }
  const tunnel = found && tunnelIn(projection, found.id);
  if (tunnel === undefined) {
    throw new HostError(
      "not-found",
      `This host is not the device host of network ${network}. Run the command on that host`,
    );
  }
  const device = itemOf(tunnel.devices, name) ??
    walk(tunnel.devices).find((one) => one.name === name);
  if (device === undefined) {
    throw new HostError("not-found", `Network ${network} has no device ${name}`);
  }
  const kernel = await kernelOf(ports);
  const unsaved = kernel.block(device);
  desired.changed();
  await overlay.settled();
  if (await kernel.mayPass(tunnel.networkId, device)) {
    throw new HostError(
      "kernel-refused",
      `Cannot block device ${device.name}: see \`agent doctor\`. ${lastResort}`,
    );
  }
  if (unsaved === null) return;
  throw new HostError(
    "unavailable",
    `Device ${device.name} is blocked only until the agent restarts, because the block cannot be saved (${unsaved}). Fix that, and run the command again`,
  );
}

async function answerTo(
  networkId: Id,
  { ask, port, incarnation, revision, deviceIds }: Frame["header"],
  ports: DeviceRequestPorts,
): Promise<Answer> {
  const kernel = await kernelOf(ports);
  if (ask === "preflight" && typeof port === "number") {
    return verdict(await kernel.preflight(networkId, port));
  }
  if (
    ask === "confirm" && typeof incarnation === "string" &&
    (revision === null || typeof revision === "number")
  ) {
    return verdict(
      await awaitRevision(networkId, incarnation, revision, ports) ??
        kernel.findLag(networkId, revision),
    );
  }
  if (ask !== "status" || !Array.isArray(deviceIds)) {
    return verdict("The host does not support this request. Upgrade its agent");
  }
  const tunnel = tunnelIn(ports.desired.leader.value, networkId);
  if (tunnel === undefined) return verdict("The host has not received the tunnel yet");
  return {
    devices: await kernel.readStatus(
      networkId,
      deviceIds.flatMap((id) => itemOf(tunnel.devices, `${id}`) ?? []),
    ),
  };
}

/** Waits until the kernel was given a revision. @returns why it was not, or why a reboot could undo it */
async function awaitRevision(
  networkId: Id,
  incarnation: Id,
  revision: number | null,
  { desired: { leader, kept }, overlay }: DeviceRequestPorts,
): Promise<string | null> {
  const hasArrived = await leader.until(() => {
    if (leader.received?.incarnation !== incarnation) return false;
    const tunnel = tunnelIn(leader.received, networkId);
    return revision === null ? tunnel === undefined : (tunnel?.revision ?? -1) >= revision;
  }, { deadlineMs: DEVICES.confirmMs, signal: new AbortController().signal });
  if (!hasArrived) return "The host has not received the change in time";
  await overlay.settled();
  return kept.outdatedFault;
}

function kernelOf({ overlay: { devices } }: DeviceRequestPorts): Promise<DeviceKernel> {
  if (devices === undefined) {
    throw new HostError("unavailable", "This host does not support devices");
  }
  return devices.load();
}

function tunnelIn(projection: Projection | null, networkId: Id): ProjectedTunnel | undefined {
  return projection?.tunnels?.find((one) => one.networkId === networkId);
}

function verdict(problem: string | null): Answer {
  return problem === null ? {} : { problem: problem.slice(0, MAX_PROBLEM_LENGTH) };
}
