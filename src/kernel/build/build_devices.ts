/** What a device host derives from its projection. Pure. */
import { Cidr } from "../../base/mod.ts";
import type { LocalEndpoint, Projection } from "../../model/mod.ts";
import { nameServerIn } from "../../protocol/mod.ts";
import { type DesiredDeviceTunnel, DEVICE_UPLINK, tunnelName } from "../round/mod.ts";

/** The tunnels that this host should have. */
export function buildDeviceTunnels(
  { tunnels = [], networks }: Projection,
): readonly DesiredDeviceTunnel[] {
  return tunnels.flatMap((tunnel) => {
    const network = networks.find(({ id }) => id === tunnel.networkId);
    return network === undefined ? [] : {
      ...tunnel,
      networkName: network.name,
      namespace: tunnelName(network.name),
      nameServer: `${nameServerIn(Cidr.parse(network.subnet))}`,
    };
  });
}

/** The endpoints of those tunnels. They need no attachment record, so they also return after an offline boot. */
export function deviceEndpointsOf(
  projection: Projection,
): readonly (LocalEndpoint & { readonly target: { readonly path: string } })[] {
  return buildDeviceTunnels(projection).map(({ endpointId, networkId, namespace }) => ({
    endpointId,
    networkId,
    target: { kind: "path", path: `/run/netns/${namespace}` },
    interfaceName: DEVICE_UPLINK,
    servesDevices: true,
  }));
}
