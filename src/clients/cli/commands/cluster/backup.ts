import { messageOf } from "../../../../base/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { note, print } from "../../print.ts";

/** `agent backup` */
export const backup = command("backup", {
  brief: "Back up the cluster state to an encrypted file.",
  description:
    "Run this command on a manager. The backup contains the full cluster state, but no " +
    "later changes. Its recovery key is printed once, and is not stored anywhere.",
  examples: ["agent backup /root/cluster.backup"],
  parameters: {
    ...client,
    path: argument(text("FILE"), "Path of the backup file, which must not already exist."),
  },
  run: async (ports, { runDir, format, path }) => {
    if (path === "-") {
      throw new CommandError(
        EXIT_CODES.usage,
        "Cannot write the backup to standard output, because the recovery key is printed there " +
          "and must be kept separate. Specify a file",
      );
    }
    const agent = await clusterClient(ports, runDir);
    const { file, key, ...about } = await agent.backup();
    try {
      ports.process.writeNewFile(path, Uint8Array.fromBase64(file, { alphabet: "base64url" }));
    } catch (error) {
      throw new CommandError(
        EXIT_CODES.failed,
        `Cannot write the backup to ${path}: ${messageOf(error)}`,
        { cause: error },
      );
    }
    // Print the key only after the file is written: without the file it is useless.
    print(ports, format, { file: path, ...about, recoveryKey: key }, () => `${key}\n`);
    note(
      ports,
      `Saved the state of cluster ${about.clusterId} at revision ${about.revision} to ${path}. ` +
        "The key above is the only way to decrypt it and will not be shown again. " +
        "Store the file and the key separately. " +
        "To restore, run `agent init --restore` with both on a fresh host.",
    );
    return EXIT_CODES.ok;
  },
});
