import { becomeWorkload } from "../../become.ts";
import { command, flag, severalArguments } from "../../command.ts";
import { runDir, text } from "../../options.ts";
import { requestOf, workloadOptions } from "../../workload_options.ts";

/** `agent exec` */
export const exec = command("exec", {
  brief: "Run a command on a network.",
  description: "Runs the command in a new network namespace attached to the given networks. The " +
    "command replaces this process, so it keeps the terminal, receives all signals and " +
    "determines the exit status. The endpoint is removed when the command's last process " +
    "exits.",
  examples: [
    "agent exec shop --name web -- python3 -m http.server 80",
    "agent exec shop --name web1 --network-alias web --publish 8080:80 -- nginx -g 'daemon off;'",
    "agent exec shop --network bank,ip=10.64.1.9 -- sh",
  ],
  parameters: {
    runDir,
    ...workloadOptions,
    noDns: flag(
      "--no-dns",
      "Keep the host's /etc/resolv.conf. The command will not be able to resolve workload names.",
    ),
    argv: severalArguments(
      text("CMD"),
      "Command to run, and its arguments. Put the options for exec first, optionally followed " +
        "by --.",
      "Specify a command to run: agent exec NETWORK -- CMD",
    ),
  },
  run: (ports, { runDir, argv, noDns, ...workload }) =>
    becomeWorkload(ports, {
      runDir,
      argv,
      names: noDns ? "host" : "workloads",
      ...requestOf(workload),
    }),
});
