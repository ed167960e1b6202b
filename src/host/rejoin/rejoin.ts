import { messageOf } from "../../base/mod.ts";
import type { Directories, Labels, NodeFacts } from "../../model/mod.ts";
import { markRejoined } from "../docker/mod.ts";
import { forgetNode, StateFiles } from "../files/mod.ts";
import { removePodNetwork } from "../kubernetes/mod.ts";
import { withHost } from "../machine/mod.ts";
import {
  checkRejoin,
  keepPinsForRejoin,
  readRemoval,
  untilAnswered,
  writeRemoval,
} from "../mod.ts";
import { releaseHeldQueries } from "../names/mod.ts";
import { PendingService, RunningAgent, Service, stopAgent, systemd } from "../service/mod.ts";
import { managerAddressOf, publicAddressesOf } from "../underlay/mod.ts";
import { createLogger, systemClock as clock } from "../../lib/sys/mod.ts";
import type { RejoinCause } from "../../protocol/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";

/** The options of `agent join`, and the steps that a rejoin shares with other commands. */
export interface Rejoin extends Directories {
  /** Address or name of a manager, with or without a port. */
  readonly address: string;
  /** `AGTKN-1-…`. */
  readonly token: string;
  /** Labels for the new node. */
  readonly labels: Labels;
  /** Its site; absent: the leader's choice. */
  readonly site?: string;
  /** Present when `site` must be a new one. */
  readonly newSite?: true;
  /** Its public addresses, with or without a port. */
  readonly publicAddresses?: readonly string[];
  /** How long to retry while no leader answers, or a former member is in the way. */
  readonly waitMs: number;
  /** Prints a note for the operator. */
  readonly say: (note: string) => void;
  /** The facts with which this host would join the manager at this IP address. */
  readonly describeHost: (manager: string | null) => Promise<NodeFacts>;
  /** Removes all that the agent has made in the kernel. */
  readonly clearKernel: () => Promise<void>;
}

const REASONS: Readonly<Record<RejoinCause, string>> = {
  automatic: "This host was removed automatically, so it joins as a new node",
  unlisted: "The restored cluster has no record of this host, so the host takes its networks " +
    "down and joins as a new node",
};

const LOSSES = "The new node does not inherit what an operator gave the former one: labels, " +
  "--allow-node entries, rules that name it, routes, and changes to its site or public " +
  "addresses. Labels from the token apply again";

const WORKLOADS = "Docker containers are reconnected. Restart or attach other workloads again, " +
  "and repeat any `agent host attach` or `agent kubernetes enable`";

/**
 * Deletes this host's former node and its networks. The service, the release keys, the encryption pins, the proxy, and the
 * Docker and CNI setup stay.
 *
 * @returns false if the host must keep that node for now, and start its agent
 * @throws {JoinError} when the cluster would refuse an unlisted host; then nothing has changed
 */
export async function prepareRejoin(cause: RejoinCause, options: Rejoin): Promise<boolean> {
  if (cause === "unlisted" && !await isWelcome(options)) return false;
  for (const note of [REASONS[cause], LOSSES, WORKLOADS]) options.say(note);
  const files = new StateFiles(options.stateDir);
  await new PendingService(new Service(systemd, options), files).suspend();
  const lock = await stopAgent(options);
  try {
    if (cause === "unlisted") keepPinsForRejoin(files, createLogger({ level: "error" }));
    releaseHeldQueries();
    await withHost((host) => removePodNetwork({ host, files, runDir: options.runDir }));
    await options.clearKernel();
    markRejoined(files);
    // Users' units start a join when this file appears, so it comes as late as possible.
    if (cause === "unlisted") writeRemoval(cause, { files, clock });
    forgetNode(options);
  } finally {
    lock.release();
  }
  return true;
}

/** Whether the leader would admit this host. A refusal must not keep a boot script from starting the agent. */
async function isWelcome(options: Rejoin): Promise<boolean> {
  const files = new StateFiles(options.stateDir);
  const hasNetworks = readRemoval(files) === null;
  const { token, labels, site, newSite, waitMs, say } = options;
  try {
    const { needsApproval } = await untilAnswered({ waitMs, clock, onStep: say }, async () => {
      const { address, host } = await managerAddressOf(options);
      const facts = await options.describeHost(host);
      const publicAddresses = publicAddressesOf(
        options.publicAddresses ?? [],
        facts.controlAddress,
      );
      return await checkRejoin({
        address,
        token,
        files,
        clock,
        facts,
        labels,
        ...(site !== undefined && { site }),
        ...(newSite && { newSite }),
        ...(publicAddresses.length > 0 && { publicAddresses }),
      });
    });
    if (needsApproval && hasNetworks) {
      say("Warning: This host has no networks until an operator approves it");
    }
    return true;
  } catch (cause) {
    if (!(cause instanceof JoinError) || !hasNetworks) throw cause;
    const message = "The restored cluster has no record of this host, which keeps its networks " +
      `until it can rejoin. ${messageOf(cause)}`;
    if (RunningAgent.find(options) !== null) throw new JoinError(cause.code, message, { cause });
    say(`Warning: ${message}`);
    return false;
  }
}
