import { isNamedAddress, type Logger, parseNamedAddress } from "../base/mod.ts";
import { createHostApp, type HostApp } from "../host/api/mod.ts";
import { type HostAgent, HostError } from "../host/mod.ts";
import { AddressError, parseGivenAddress } from "../host/underlay/mod.ts";
import type { FollowOptions } from "../model/mod.ts";
import { DEFAULT_SETTINGS } from "../protocol/mod.ts";
import type { ManagerRole } from "./manager_role.ts";
import type { RunningHost } from "./running_host.ts";
import { AGENT_VERSION } from "./version.ts";

/** The API on the socket of a running host. */
export function hostApp(
  { agent, docker, kubernetes, addressWatch, tracer, status }: RunningHost,
  manager: ManagerRole,
  logger: Logger,
  metrics: () => Promise<string>,
): HostApp {
  return createHostApp({
    newId: () => agent.newId(),
    attach: (order) => agent.workloads.attach(order),
    openLease: (id) => agent.workloads.openLease(id),
    attachments: () => agent.workloads.attachments(),
    detach: (id) => agent.workloads.detach(id),
    interfaces: agent.interfaces,
    offlineOutlook: async (signal) =>
      agent.workloads.offlineOutlook(await docker.unnamedAtBoot(), signal),
    blockDevice: (...order) => agent.blockDevice(...order),
    plan: () => agent.plan(),
    trace: (request) => tracer.traceAlone(request),
    status,
    projection: () => agent.projection(),
    follow: (address, options) => followAt(agent, manager, address, options).catch(refuseAddress),
    advertise: (choice) => addressWatch.advertise(choice).catch(refuseAddress),
    docker,
    kubernetes,
    forward: async (request) => {
      const answer = await agent.forward(request).catch((cause) => {
        // On the only manager, this is why no leader answers.
        if (manager.fault === null || !(cause instanceof HostError)) throw cause;
        throw new HostError(
          cause.code,
          `No leader is reachable. This manager reports: ${manager.fault}`,
          {
            cause,
          },
        );
      });
      if (answer.ok) await docker.afterRequest(request);
      return answer;
    },
  }, {
    logger,
    agentVersion: AGENT_VERSION,
    metrics,
    forwardedRoutes: async () =>
      (await import("../manager/api/mod.ts")).clusterAppRoutes(AGENT_VERSION),
  });
}

async function followAt(
  agent: HostAgent,
  manager: ManagerRole,
  text: string,
  options: FollowOptions,
): ReturnType<HostAgent["follow"]> {
  const parse = isNamedAddress(text) ? parseNamedAddress : parseGivenAddress;
  const found = await agent.follow(parse(text, DEFAULT_SETTINGS.controlPort).address, options);
  manager.running?.relocate(found.id, found.address);
  return found;
}

function refuseAddress(cause: unknown): never {
  if (!(cause instanceof AddressError)) throw cause;
  throw new HostError("invalid-value", cause.message, { cause });
}
