/** Runs probes as a workload, an API client and dockerd would. `../mod.ts` lists the interfaces that they may use. */
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { type Id, type JsonObject, present } from "../../../base/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  namedNamespacePath,
  type NetworkNamespace,
  openNamespace,
} from "../../../lib/sys/mod.ts";
import type { Attachment } from "../../../model/mod.ts";
import { WORKLOAD_DOMAIN } from "../../../protocol/mod.ts";
import { DOCKERD, PLUGIN_SOCKET } from "../../docker/mod.ts";
import { isThere } from "../../files/mod.ts";
import { namespaceOf } from "../verdict.ts";
import { ping, resolve } from "./packets.ts";
import { type RunProbe, usesDockerd } from "./probe.ts";

/** The namespace of the temporary workload. The name is fixed, so that the next probe removes what a crash left behind. */
const NAMESPACE = "upgrade-trial-probe";

/** Probes the agent that listens on `socket`. @param attachments its current workloads */
export function probeRunner(socket: string, attachments: () => readonly Attachment[]): RunProbe {
  /** Passes if the test passes in any of the workloads, or if they have all ended. */
  const inAny = async (
    ids: readonly Id[],
    test: (namespace: NetworkNamespace, workload: Attachment) => Promise<void>,
  ): Promise<void> => {
    const running = attachments().filter((one) =>
      ids.includes(one.id) && isThere(namespaceOf(one))
    );
    if (running.length === 0) return;
    await anyOf(running.map(async (workload) => {
      using namespace = openNamespace(namespaceOf(workload));
      await test(namespace, workload);
    }));
  };
  return (probe, signal) => {
    switch (probe.kind) {
      case "docker":
        return activatePlugin(PLUGIN_SOCKET, signal);
      case "attach":
        return attachWorkload(socket, probe.network, signal);
      case "dns":
        return inAny(
          probe.workloads,
          (namespace, workload) => resolveOwnName(namespace, workload, probe.network, signal),
        );
      case "peer":
        return inAny(
          probe.workloads,
          (namespace) => anyOf(probe.peers.map((peer) => ping(namespace, peer, signal))),
        );
    }
  };
}

function anyOf(attempts: readonly Promise<void>[]): Promise<void> {
  return Promise.any(attempts).catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
}

/** A workload's own name resolves whether or not it is ready, and needs no other host. */
async function resolveOwnName(
  namespace: NetworkNamespace,
  workload: Attachment,
  network: string,
  signal: AbortSignal,
): Promise<void> {
  const { name, dns, interfaces } = workload;
  const { ip } = interfaces.find(({ networkName }) => networkName === network) ?? {};
  // The workload has left this network.
  if (ip === undefined) return;
  const server = usesDockerd(workload) ? DOCKERD : dns.nameservers[0];
  const fullName = `${name ?? ip.replaceAll(".", "-")}.${network}.${WORKLOAD_DOMAIN}`;
  await resolve(namespace, fullName, present(server, "The workload's name server"), signal);
}

/**
 * Attaches an empty namespace, and sends a DNS query through its new interface. The workload has a lease and no name,
 * so the agent deletes its endpoint when the connection closes, even if this process is killed.
 */
async function attachWorkload(socket: string, network: string, signal: AbortSignal): Promise<void> {
  deleteNamedNamespace(NAMESPACE);
  using cleanup = new DisposableStack();
  const namespace = cleanup.use(createNamedNamespace(NAMESPACE));
  cleanup.defer(() => deleteNamedNamespace(NAMESPACE));
  const body = { netns: namedNamespacePath(NAMESPACE), networks: [{ network }], lease: true };
  const lease = await post(socket, "/v1/attachments", body, signal);
  cleanup.defer(() => void lease.destroy());
  await resolveOwnName(namespace, JSON.parse(await firstLineOf(lease)), network, signal);
}

/** The handshake with which dockerd starts to use a plugin. It changes nothing. */
async function activatePlugin(socket: string, signal: AbortSignal): Promise<void> {
  const answer = JSON.parse(await text(await post(socket, "/Plugin.Activate", {}, signal)));
  if (!answer?.Implements?.includes("NetworkDriver")) {
    throw new Error("the plugin offers no network driver");
  }
}

/** Resolves with a successful response, whose body is still unread. */
async function post(
  socketPath: string,
  path: string,
  body: JsonObject,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const headers = { "content-type": "application/json" };
    request({ socketPath, path, method: "POST", headers, signal, agent: false }, resolve)
      .on("error", (error) => reject(signal.aborted ? new Error("the request timed out") : error))
      .end(JSON.stringify(body));
  });
  const { statusCode = 0 } = response;
  if (statusCode < 300) return response;
  const problem = await text(response).then(JSON.parse).catch(() => null);
  throw new Error(problem?.detail ?? `HTTP status ${statusCode}`);
}

/** Leaves the response open. */
function firstLineOf(response: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    let received = "";
    response.setEncoding("utf8")
      .on("data", (part: string) => {
        received += part;
        if (received.includes("\n")) resolve(received.slice(0, received.indexOf("\n")));
      })
      .on("error", reject)
      .on("close", () => reject(new Error("the agent closed the connection")));
  });
}
