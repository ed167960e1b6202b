import { DEFAULT_DIRECTORIES, StateLocation } from "../../../../lib/layout/mod.ts";
import { command, flag, option, optionWithDefault } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { choice, DEFAULT_PREFIX, directory, format, stateDir } from "../../options.ts";
import { note, reportFiles } from "../../print.ts";

const prefix = optionWithDefault(
  "--prefix",
  directory,
  "Installation prefix, containing bin and share.",
  DEFAULT_PREFIX,
);

/** `agent install` */
export const install = command("install", {
  brief: "Install the program, its man page and shell completions.",
  description:
    "To upgrade, run this command from the new binary, then run `systemctl restart agent`. " +
    "The command also rewrites the systemd unit. It warns before a downgrade, and refuses one " +
    "if the older version cannot read this host's state. With --state-dir, all later " +
    "commands use that directory.",
  examples: ["agent install", "agent install --state-dir /data/agent --service"],
  parameters: {
    prefix,
    stateDir: { ...stateDir, read: option("--state-dir", directory).read },
    service: flag(
      "--service",
      "Also install and enable agent.service, for an image with a read-only /etc. The service " +
        "starts once the host has joined a cluster.",
    ),
    format,
    // For the scripts of the .deb and the .rpm, which have installed the files themselves.
    change: option("--package", choice("CHANGE", ["installed", "removed"])),
  },
  run: async (ports, { format, change, ...request }) => {
    const lifecycle = await ports.lifecycle();
    const say = (step: string) => note(ports, step);
    if (change === undefined) {
      return reportFiles(ports, format, "Wrote", await lifecycle.install(request, say));
    }
    const directories = {
      ...DEFAULT_DIRECTORIES,
      stateDir: request.stateDir ?? new StateLocation().find(),
    };
    await lifecycle.followPackage(change, directories, say);
    return EXIT_CODES.ok;
  },
});

/** `agent uninstall` */
export const uninstall = command("uninstall", {
  brief: "Undo `agent install`. Run `agent leave` first.",
  examples: ["agent uninstall"],
  parameters: { prefix, format },
  run: async (ports, { prefix, format }) =>
    reportFiles(ports, format, "Removed", await (await ports.lifecycle()).uninstall(prefix)),
});
