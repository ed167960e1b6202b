import { DEVICES } from "../../../../protocol/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, flag, option, repeatedOption } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, integer, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatAccess } from "./device_text.ts";

const network = argument(reference("NETWORK"), "Network name or ID.");

/** `agent device enable` */
export const enable = command("enable", {
  brief: "Let devices connect to a network, or move their host.",
  description:
    "Opens a WireGuard tunnel on one host in a hub, the device host. Its UDP port must be " +
    "reachable from the devices. Run the command again to change an option; the others keep " +
    "their values. Requires root on a manager.",
  examples: [
    "agent device enable pos --node cloud1 --public vpn.example.com",
    "agent device enable pos --cover 10.200.0.0/16",
    "agent device enable pos --node cloud2",
  ],
  parameters: {
    ...client,
    network,
    node: option("--node", reference("NODE"), "The device host."),
    publicHost: option("--public", text("NAME"), "DNS name or IP address that devices connect to."),
    port: option(
      "--port",
      integer("PORT", 1, 65535),
      `UDP port (default: ${DEVICES.defaultPort}, or the next one that no other tunnel on that host uses).`,
    ),
    range: option(
      "--range",
      text("PREFIX"),
      `Addresses for devices; each group takes a /24 (default: a free /20 of ${DEVICES.pool}).`,
    ),
    cover: repeatedOption(
      "--cover",
      text("PREFIX"),
      "Extra prefix for devices to send into the tunnel, so that later routes within it need " +
        "no new files. Replaces the current list; `none` clears it.",
    ),
    newKey: flag("--new-key", "Replace the device host's key. Every device then needs a new file."),
    force: flag(
      "--force",
      "Continue even if hosts lose access to addresses in the range, or the new host is too old for the devices' pre-shared keys.",
    ),
  },
  run: async (ports, { runDir, format, network, cover, force, ...request }) => {
    const agent = await clusterClient(ports, runDir);
    const access = await agent.enableDevices(network, {
      ...request,
      ...(cover.length > 0 && { cover: cover.filter((prefix) => prefix !== "none") }),
    }, { force });
    print(ports, format, access, (columns) => formatAccess(access, columns));
    for (const warning of access.warnings ?? []) note(ports, warning);
    return EXIT_CODES.ok;
  },
});

/** `agent device disable` */
export const disable = command("disable", {
  brief: "Close a network's tunnel and discard its key.",
  description:
    "Existing files never work again, even if you re-enable devices. Requires root on a manager.",
  examples: ["agent device disable pos"],
  parameters: {
    ...client,
    network,
    force: flag("--force", "Also remove all of the network's devices."),
  },
  run: async (ports, { runDir, format, network, force }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, [network], (name) => agent.disableDevices(name, { force }));
  },
});
