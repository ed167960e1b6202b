import { AgentClient } from "../../api/client.ts";
import { argument, command, flag, option } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { print } from "../../print.ts";

/** `agent follow` */
export const follow = command("follow", {
  brief: "Point this host to a manager's new address.",
  description:
    "Hosts normally discover managers automatically. Use this command if a host cannot " +
    "reach any manager because the cluster was restored at another address or restored " +
    "twice, or because a moved manager's announcements do not arrive. The agent first " +
    "verifies that the address belongs to a manager of the same cluster.",
  examples: ["agent follow 192.0.2.9", "agent follow manager.example.com"],
  parameters: {
    ...client,
    address: argument(text("ADDRESS"), "Address or hostname of a manager, with an optional port."),
    force: flag(
      "--force",
      "Follow the manager even if it was restored from an older backup and has an earlier " +
        "cluster generation.",
    ),
    root: option(
      "--root",
      text("PIN"),
      "Trust this root CA, as shown by `agent ca status` on the manager. Use this if the " +
        "backup predates a CA rotation.",
    ),
  },
  run: async (ports, { runDir, format, address, force, root }) => {
    const manager = await new AgentClient(runDir).follow(address, { force, root });
    print(
      ports,
      format,
      manager,
      () =>
        `${manager.id} at ${manager.address} is a manager of this host's cluster; this host now uses it.\n`,
    );
    return EXIT_CODES.ok;
  },
});
