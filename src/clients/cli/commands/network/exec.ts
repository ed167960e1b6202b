import { becomeWorkload } from "../../become.ts";
import { command, flag, severalArguments } from "../../command.ts";
import { runDir, text } from "../../options.ts";
import { requestOf, workloadOptions } from "../../workload_options.ts";

/** `agent exec` */
export const exec = command("exec", {
  brief: "Run a command on a network.",
  description:
    "Runs a command in a network namespace of its own that is attached to the networks. This process becomes the command. So the command has the terminal, gets all signals and gives the exit code. The endpoint is deleted when the command's last process ends.",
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
      "Keep the host's /etc/resolv.conf. The command then does not find workloads by their names.",
    ),
    argv: severalArguments(
      text("CMD"),
      "What to run, with its arguments. The options of exec come before it; -- may stand between them.",
      "Say what to run: agent exec NETWORK -- CMD",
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
