import { AgentClient } from "../../api/client.ts";
import { argument, command } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";

/** `agent device block` */
export const block = command("block", {
  brief: "Cut a device off at its device host, even without a leader.",
  description:
    "Run it as root on the device host. The block ends open connections, survives reboots, and " +
    "lasts until you renew the device. Once the leader has heard of it, it also follows the tunnel to another host.",
  examples: ["agent device block pos bob"],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Network name or ID."),
    name: argument(text("NAME"), "Device name."),
  },
  run: async (ports, { runDir, format, network, name }) => {
    await new AgentClient(runDir).blockDevice(network, name);
    print(
      ports,
      format,
      { network, name, isBlocked: true },
      () => `Blocked ${name} on this host.\n`,
    );
    note(ports, `Once a leader is reachable, run \`agent device rm ${network} ${name}\`.`);
    return EXIT_CODES.ok;
  },
});
