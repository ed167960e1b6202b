/** What other commands say about the devices that they affect. */
import { staleFileWarnings } from "../../../../protocol/mod.ts";
import type { NetworkView, NodeView, OperatorView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** Names the devices whose files are stale. @param network as a `GET` returns it after the change */
export async function noteStaleFiles(
  ports: Ports,
  agent: AgentClient,
  network: NetworkView,
): Promise<void> {
  if (!network.devices?.staleCount) return;
  const stale = (await agent.devices(network.id)).filter(({ stale }) => stale.length > 0);
  for (const warning of staleFileWarnings(network.name, stale)) note(ports, warning);
}

/** Says what the devices of a removed node need. */
export function noteLostDeviceHost(
  ports: Ports,
  { hostname, deviceNetworks = [] }: NodeView,
): void {
  for (const network of deviceNetworks) {
    note(
      ports,
      `${hostname} was the device host of ${network}. If it is running offline, devices can still reach its own workloads. ` +
        `To reconnect them to the network, run \`agent device enable ${network} --node NODE\`. ` +
        `Add --new-key if ${hostname} may be compromised: it had the tunnel's key.`,
    );
  }
}

/** Names the devices whose private keys a removed operator may still have. */
export function noteOperatorDevices(ports: Ports, { name, devices = [] }: OperatorView): void {
  for (const [network, own] of Map.groupBy(devices, ({ network }) => network)) {
    note(
      ports,
      `The devices that ${name} set up on ${network} still have access. ` +
        `To remove them, run: agent device rm ${network} ${own.map(({ name }) => name).join(" ")}`,
    );
  }
}
