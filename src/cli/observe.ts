import type { Observation } from "../health/mod.ts";
import type { HostStatus } from "../model/mod.ts";
import { AgentClient } from "./client.ts";
import { RefusedError } from "./errors.ts";

/** Reads this host and, on a manager, the other managers. Its cost does not grow with the cluster. */
export async function observeHost(
  agent: AgentClient,
): Promise<Observation & { readonly host: HostStatus }> {
  const [host, attachments] = await Promise.all([agent.status(), agent.attachments()]);
  // Without a leader, a request would wait for ten seconds.
  const mayAsk = host.role === "manager" && host.connected;
  const more = mayAsk ? await agent.managers().then((managers) => ({ managers }), failureOf) : {};
  return { nowMs: Date.now(), host, attachments, ...more };
}

/** Reads this host, and all of the cluster that the caller may read. */
export async function observe(agent: AgentClient): Promise<Observation> {
  const near: Observation = agent.isRemote
    ? { nowMs: Date.now(), managers: await agent.managers() }
    : await observeHost(agent);
  if (near.managers === undefined) return near;
  const far = await Promise.all([
    agent.cluster(),
    agent.nodes(),
    agent.networks(),
    agent.authority(),
  ])
    .then(
      ([cluster, nodes, networks, authority]) => ({ cluster, nodes, networks, authority }),
      failureOf,
    );
  return { ...near, ...far };
}

/** What `agent doctor` sees through the socket in this directory. */
export function observeSocket(runDir: string): Promise<Observation> {
  return observe(new AgentClient(runDir));
}

function failureOf(error: unknown): Pick<Observation, "failure"> {
  if (error instanceof RefusedError) return { failure: error.problem.detail };
  throw error;
}
