import { command, map, option } from "../../command.ts";
import { DEFAULT_PREFIX, directory, format } from "../../options.ts";
import { reportFiles } from "../../print.ts";

const prefix = map(
  option("--prefix", directory, `The directory above bin and share; ${DEFAULT_PREFIX} by default.`),
  (given) => given ?? DEFAULT_PREFIX,
);

/** `agent install` */
export const install = command("install", {
  brief: "Install this program, its manual page and its completions.",
  description: "To upgrade, run this with the new file, then `systemctl restart agent`.",
  examples: ["agent install"],
  parameters: { prefix, format },
  run: async (ports, { prefix, format }) =>
    reportFiles(ports, format, "Wrote", await (await ports.lifecycle()).install(prefix)),
});

/** `agent uninstall` */
export const uninstall = command("uninstall", {
  brief: "Remove the files of `agent install`; run `agent leave` first.",
  examples: ["agent uninstall"],
  parameters: { prefix, format },
  run: async (ports, { prefix, format }) =>
    reportFiles(ports, format, "Removed", await (await ports.lifecycle()).uninstall(prefix)),
});
