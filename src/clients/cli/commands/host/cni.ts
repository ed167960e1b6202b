import { replaceableThrough, replacementWarning } from "../../../../lib/layout/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { argument, command, flag, group, option } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, directory, integer, reference, stateDir } from "../../options.ts";
import { reportFiles } from "../../print.ts";
import { sayTo } from "./begin.ts";

const load = () => import("../../../cni/mod.ts");

const install = command("install", {
  brief: "Install the CNI and netavark plugin on this host.",
  description:
    "Podman does not pass `podman run --dns` to the plugin. With netavark, that option has " +
    "no effect unless the container is also on a bridge network. With CNI, it replaces the " +
    "cluster's DNS.",
  examples: ["agent cni install"],
  parameters: {
    ...client,
    stateDir,
    directory: option(
      "--directory",
      directory,
      "Installation directory (default: the plugin directories of Podman, containerd and Nomad).",
    ),
  },
  run: async (ports, { format, directory, ...directories }) => {
    // Only a member gets files, because `agent leave` removes them.
    await new AgentClient(directories.runDir).status();
    const { CniFiles } = await load();
    const program = await (await ports.lifecycle()).ownCommand();
    const [path = ""] = program;
    const weak = replaceableThrough(path);
    if (weak !== null) sayTo(ports)(`Warning: ${replacementWarning(path, weak)}`);
    return reportFiles(
      ports,
      format,
      "Wrote",
      new CniFiles(directories).install(program, directory, sayTo(ports)),
    );
  },
});

const network = command("network", {
  brief: "Write a network's CNI configuration on this host.",
  description:
    "Podman with netavark ignores CNI configuration. Use `podman network create --driver " +
    "agent NETWORK` instead.",
  examples: ["agent cni network shop", "agent cni network shop --remove"],
  parameters: {
    ...client,
    stateDir,
    network: argument(reference("NETWORK"), "Network name."),
    directory: option(
      "--directory",
      directory,
      "CNI configuration directory (default: /etc/cni/net.d).",
    ),
    waitSeconds: option(
      "--wait-seconds",
      integer("N", 0),
      "How long a starting container waits for the agent and a leader (default: 50).",
    ),
    sandboxed: flag(
      "--sandboxed",
      "Support containers with their own network stack, such as those of gVisor.",
    ),
    remove: flag("--remove", "Remove the configuration. The network stays in the cluster."),
  },
  run: async (ports, { format, stateDir, runDir, network, remove, ...options }) => {
    const { CniFiles, findNetwork } = await load();
    const files = new CniFiles({ stateDir, runDir });
    if (remove) return reportFiles(ports, format, "Removed", files.removeNetwork(network));
    const { name } = await findNetwork(new AgentClient(runDir), network);
    if (!files.hasPlugin()) {
      throw new CommandError(
        EXIT_CODES.failed,
        "The plugin is not installed. Run `agent cni install` first",
      );
    }
    return reportFiles(ports, format, "Wrote", files.addNetwork(name, options));
  },
});

const uninstall = command("uninstall", {
  brief: "Remove the plugin and all files written by `agent cni network`.",
  examples: ["agent cni uninstall"],
  parameters: { ...client, stateDir },
  run: async (ports, { format, ...directories }) => {
    const { CniFiles } = await load();
    return reportFiles(ports, format, "Removed", new CniFiles(directories).removeAll(sayTo(ports)));
  },
});

/** `agent cni …` */
export const cni = group("cni", {
  brief: "Connect Podman, containerd and other runtimes to networks.",
  examples: ["agent cni install", "agent cni network shop"],
  commands: [install, network, uninstall],
});
