/** Asks a device host for what only it knows: handshakes, traffic and blocks. */
import type { Id } from "../../../base/mod.ts";
import type { DeviceStatus, StoredDevice } from "../../../model/mod.ts";
import { DEVICES } from "../../../protocol/mod.ts";
import type { LeaderControl } from "../control.ts";
import { HOST_TIMEOUT_MS } from "./confirmation.ts";
import type { DeviceViews } from "./views.ts";

/** The blocks on a device host. */
export interface Blocks {
  readonly names: readonly string[];
  /** False if the host did not answer for every device, so that there may be more. */
  readonly isComplete: boolean;
}

/** The status of at most one page of devices. It is empty if the host does not answer. */
export async function statusesOf(
  leader: LeaderControl,
  { host, network }: DeviceViews,
  devices: readonly StoredDevice[],
): Promise<ReadonlyMap<Id, DeviceStatus>> {
  const question = {
    ask: "status",
    networkId: network.id,
    deviceIds: devices.map(({ id }) => id),
  } as const;
  const answer = host && await leader.askDeviceHost(host, question, HOST_TIMEOUT_MS.optional);
  return new Map(answer?.devices?.map((status) => [status.id, status]));
}

/** Finds the devices that a network's device host has blocked. */
export async function findBlocks(leader: LeaderControl, views: DeviceViews): Promise<Blocks> {
  const devices = views.devices.all();
  const names: string[] = [];
  for (let start = 0; start < devices.length; start += DEVICES.statusBatch) {
    const batch = devices.slice(start, start + DEVICES.statusBatch);
    const statuses = await statusesOf(leader, views, batch);
    names.push(...batch.filter(({ id }) => statuses.get(id)?.isBlocked).map(({ name }) => name));
    if (statuses.size < batch.length) return { names, isComplete: false };
  }
  return { names, isComplete: true };
}
