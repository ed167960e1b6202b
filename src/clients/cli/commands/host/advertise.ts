import { AgentClient } from "../../api/client.ts";
import { argument, command, option } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { note, print } from "../../print.ts";

/** `agent advertise` */
export const advertise = command("advertise", {
  brief: "Choose the address at which other hosts reach this one.",
  description:
    "The host keeps its identity and its workloads. It takes a new address of the same interface by itself. Use this command when it has several, when the interface is a different one, or for a different control port. Do not use it on a copy of a host that still exists.",
  examples: ["agent advertise 192.0.2.22", "agent advertise 192.0.2.22:8443 --vtep 198.51.100.22"],
  parameters: {
    ...client,
    address: argument(text("ADDRESS"), "An address of this host, with or without a port."),
    vtep: option(
      "--vtep",
      text("ADDRESS"),
      "Address for packets of the networks. By default the same, unless the host has a separate one.",
    ),
  },
  run: async (ports, { runDir, format, address, vtep }) => {
    const now = await new AgentClient(runDir).advertise({ advertise: address, vtep });
    print(
      ports,
      format,
      now,
      () =>
        `This host has the control address ${now.controlAddress} and the overlay address ${now.vtepAddress}.\n`,
    );
    if (!now.confirmed) note(ports, "No leader has confirmed this yet: `agent status` says why.");
    return EXIT_CODES.ok;
  },
});
