import type { StoredDevice } from "../../../model/mod.ts";
import { deviceEndpointOf } from "../../../protocol/mod.ts";
import { deviceHostOf } from "../devices/placement.ts";
import type { Tables } from "../tables.ts";
import type { Shown } from "./event_rules.ts";

/** A gateway is shown as fields of its network. */
export function showGateway(
  tables: Tables,
  { networkId: id }: Pick<StoredDevice, "networkId">,
): Shown | undefined {
  const [network, gateway] = [tables.networks.get(id), tables.devices.get(id)?.gateway];
  if (network === undefined) return undefined;
  const fields = gateway && {
    deviceHost: deviceHostOf(tables, gateway)?.facts.hostname,
    deviceEndpoint: deviceEndpointOf(gateway),
    deviceRange: gateway.range,
    deviceCover: gateway.cover.join() || null,
    deviceHostKey: abbreviated(gateway.keys.publicKey),
  };
  return { kind: "network", id, name: network.name, fields: fields ?? {} };
}

export function showDevice(
  tables: Tables,
  { networkId, name }: Pick<StoredDevice, "networkId" | "name">,
): Shown | undefined {
  const device = tables.devices.get(networkId)?.named(name);
  if (device === undefined) return undefined;
  const fields = {
    network: tables.networks.get(networkId)?.name,
    group: device.group,
    ip: device.ip,
    expires: new Date(device.expiresAtMs).toISOString(),
    ended: device.ended?.reason,
    publicKey: abbreviated(device.publicKey),
    hasPresharedKey: device.presharedKey === undefined ? undefined : true,
  };
  return { kind: "device", id: device.id, name, fields };
}

/** Enough to see that a key has changed. */
function abbreviated(publicKey: string): string {
  return publicKey.slice(0, 8);
}
