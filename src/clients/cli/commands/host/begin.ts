import { flag, option, type Results } from "../../command.ts";
import { format, logLevel, runDir, stateDir, text } from "../../options.ts";
import { publicOption, siteName } from "../../place_options.ts";
import type { BeginOptions, Lifecycle, Membership, Ports, Say } from "../../ports.ts";
import { note } from "../../print.ts";

/** Options of the commands that make this host a member, or restore its membership. */
export const begin = {
  stateDir,
  runDir,
  format,
  logLevel,
  advertise: option(
    "--advertise",
    text("ADDRESS"),
    "Address, with an optional port, that other hosts use to reach this host (default: the " +
      "source address of its route to them).",
  ),
  vtep: option(
    "--vtep",
    text("ADDRESS"),
    "Address for overlay traffic (default: the advertised address).",
  ),
  site: option(
    "--site",
    siteName,
    "Site of this host. A site is a group of hosts that reach each other directly over a " +
      "trusted network. By default, a host joins the leader's site, or gets its own site if " +
      "the leader cannot reach it.",
  ),
  publicAddresses: publicOption("Public address that other sites use to reach this host."),
  foreground: flag(
    "--foreground",
    "Run the agent in the foreground, for containers and supervisors.",
  ),
  noService: flag(
    "--no-service",
    "Start the agent as a plain process instead of a service. It will not restart after a " +
      "reboot.",
  ),
};

/** The parsed values of {@linkcode begin}. */
export type Begin = Results<typeof begin>;

/** Converts the options to those of the lifecycle. */
export function beginOptions(options: Begin): BeginOptions {
  const { stateDir, runDir, advertise, vtep, site, publicAddresses, foreground, noService } =
    options;
  return {
    stateDir,
    runDir,
    advertise,
    vtep,
    ...(site !== undefined && { site }),
    ...(publicAddresses.length > 0 && { publicAddresses }),
    start: foreground ? "none" : "background",
    service: noService ? "never" : "if-available",
  };
}

/** Prints steps on stderr, for the user. */
export function sayTo(ports: Ports): Say {
  return (step) => note(ports, step);
}

/** Runs the agent in this process, and calls `announce` once it is ready. */
export async function stay(
  ports: Ports,
  lifecycle: Lifecycle,
  { stateDir, runDir, logLevel }: Begin,
  announce: () => Promise<void>,
): Promise<number> {
  let announced = Promise.resolve();
  const code = await lifecycle.run({
    stateDir,
    runDir,
    logLevel,
    mayBegin: () => Promise.resolve("now"),
    onReady: () => {
      // The agent goes on if this fails: `agent token create` makes a token too.
      announced = announce().catch((error) => note(ports, `agent: ${error.message}`));
    },
  });
  await announced;
  return code;
}

/** Tells the user how the agent runs from now on. */
export function noteHowItRuns(ports: Ports, { runs, logPath }: Membership): void {
  if (runs === "as-service") {
    note(
      ports,
      "The agent runs as agent.service and starts at boot. View its log with `journalctl -u agent`.",
    );
  }
  if (runs === "as-process") {
    note(ports, `The agent runs in the background and logs to ${logPath}.`);
    note(ports, "After a reboot, start it with `agent run`.");
  }
}
