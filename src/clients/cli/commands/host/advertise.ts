import { AgentClient } from "../../api/client.ts";
import { argument, command, option } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { note, print } from "../../print.ts";

/** `agent advertise` */
export const advertise = command("advertise", {
  brief: "Set the address that other hosts use to reach this host.",
  description:
    "The host keeps its identity and workloads. The agent follows an address change on the " +
    "same interface automatically, so use this command to choose among several addresses, " +
    "move to another interface, or change the control port.\n\n" +
    "Do not run it on a clone of a host that still exists.",
  examples: ["agent advertise 192.0.2.22", "agent advertise 192.0.2.22:8443 --vtep 198.51.100.22"],
  parameters: {
    ...client,
    address: argument(text("ADDRESS"), "One of this host's addresses, with an optional port."),
    vtep: option(
      "--vtep",
      text("ADDRESS"),
      "Address for overlay traffic (default: the advertised address, unless the host already " +
        "uses a separate one).",
    ),
  },
  run: async (ports, { runDir, format, address, vtep }) => {
    const now = await new AgentClient(runDir).advertise({ advertise: address, vtep });
    print(
      ports,
      format,
      now,
      () =>
        `This host has the control address ${now.controlAddress} and the underlay address ${now.vtepAddress}.\n`,
    );
    if (!now.confirmed) {
      note(ports, "The leader has not confirmed this change yet. Run `agent status` to see why.");
    }
    return EXIT_CODES.ok;
  },
});
