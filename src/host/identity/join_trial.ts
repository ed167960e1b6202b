import { type Clock, isObject, messageOf, parseSocketAddress } from "../../base/mod.ts";
import { showMark } from "../../lib/probe/mod.ts";
import type { Dialer, DialResponse } from "../../lib/tls/mod.ts";
import type { JoinRequest } from "../../model/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";
import { dialTargets, targetsOf } from "../leader/dial_trial.ts";

interface TrialPorts {
  readonly dialer: Dialer;
  readonly clock: Clock;
  readonly onStep: (step: string) => void;
}

/**
 * Sends a join. If it would make a manager in a cluster with several sites, the leader first wants a trial: this host
 * dials the managers, and asks again while it listens for them.
 *
 * @throws {JoinError} `port-busy`; otherwise what `post` throws
 */
export async function postWithTrial(
  request: JoinRequest,
  post: (request: JoinRequest) => Promise<DialResponse>,
  ports: TrialPorts,
): Promise<DialResponse> {
  const answer = await post(request);
  const problem = answer.json();
  const isAsked = isObject(problem) && problem.code === "trial-needed";
  const targets = isAsked && isObject(problem.details) ? targetsOf(problem.details.targets) : null;
  if (targets === null) return answer;
  ports.onStep("Checking connectivity between this host and the other managers");
  const { port } = parseSocketAddress(request.facts.controlAddress);
  const shown = await showMark(port, request.probe).catch((cause) => {
    const message = `A manager needs TCP port ${port}, which cannot be used: ${messageOf(cause)}`;
    throw new JoinError("port-busy", message, { cause });
  });
  try {
    return await post({ ...request, dials: await dialTargets(targets, ports) });
  } finally {
    await shown.close();
  }
}
