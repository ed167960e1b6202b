/**
 * What both protocols do: connect a container to a network, and disconnect it.
 *
 * @module
 */
import {
  containerNames,
  findJoinable,
  findUnmet,
  howToProtect,
  isVerifiable,
  MAX_ALIASES,
  messageOf,
  type ProtectiveOption,
  publishedAt,
  quote,
} from "../../base/mod.ts";
import type {
  Attachment,
  AttachmentInterface,
  AttachmentRequest,
  JoinableNetwork,
  PublishRequest,
  WorkloadDns,
} from "../../model/mod.ts";
import { chooseAddress, type NetworkPrefixes } from "./addresses.ts";
import { PluginError } from "./errors.ts";
import type { PluginAgent, PluginHost } from "./ports.ts";

/** How long to wait for the agent and a leader by default. CRI-O ends a plugin after 60 s. */
export const DEFAULT_WAIT_SECONDS = 50;
/** How long a disconnect waits for an agent that restarts. */
const DISCONNECT_WAIT_SECONDS = 3;
/** How long to pause between two attempts. */
const PAUSE_MS = 250;

type OwnNetwork = Awaited<ReturnType<PluginAgent["projection"]>>["networks"][number];

/** An interface that a runtime wants in a container. */
export interface WantedInterface {
  /** Becomes the `container` of the attachment. */
  readonly key: string;
  readonly netns: string;
  readonly network: string;
  readonly interface: string;
  /** With or without a prefix length. */
  readonly ips: readonly string[];
  readonly mac: string | undefined;
  readonly name: string | undefined;
  readonly aliases: readonly string[];
  /** Valid aliases that it starts without, if there is no room or an endpoint has one of them as its name. */
  readonly optionalAliases?: readonly string[];
  /** Whether it starts without its name if that is taken. */
  readonly isNameOptional?: boolean;
  readonly publish: readonly PublishRequest[];
  /** What the runtime's configuration asks of the network. */
  readonly protections: readonly ProtectiveOption[];
  /** As {@linkcode AttachmentRequest.sandboxed}. */
  readonly isSandboxed: boolean;
  readonly waitSeconds: number;
}

/** Attaches a container. It waits for the agent and a leader, because runtimes try only once after a reboot. */
export function connect(
  host: PluginHost,
  wanted: WantedInterface,
): Promise<AttachmentInterface & { readonly dns: WorkloadDns }> {
  const { agent } = host;
  const target = targetOf(wanted.netns);
  const isHere = ({ netns, pid }: Attachment) => netns === target.netns || pid === target.pid;
  let hasAsked = false;
  return retry(host, wanted.waitSeconds, async () => {
    await requireProtections(agent, wanted.network, wanted.protections);
    const ip = await chooseAddress(wanted.ips, () => findPrefixes(agent, wanted.network));
    const all = await agent.attachments();
    // It is left from an earlier run of the container, or from an attempt whose answer was lost.
    const stale = all.find((one) => one.container === wanted.key && (hasAsked || !isHere(one)));
    if (stale !== undefined) await agent.detach(stale.id);
    const others = all.filter((one) => one !== stale && isHere(one));
    hasAsked = !others.some(({ container }) => container === wanted.key);
    const request = { ...target, ...planRequest(wanted, ip, others) };
    const { interfaces: [made], dns } = await attachWithFreeNames(host, request, wanted);
    if (made === undefined) {
      throw new PluginError(
        "refused",
        "The new endpoint was deleted immediately after it was created",
      );
    }
    return { ...made, dns };
  });
}

/** Asks for all names first, and then for fewer of those that are optional. */
async function attachWithFreeNames(
  host: PluginHost,
  request: AttachmentRequest,
  { optionalAliases = [], isNameOptional = false }: WantedInterface,
): Promise<Attachment> {
  const { name, aliases = [] } = request;
  const all = [...new Set([...aliases, ...optionalAliases])].slice(0, MAX_ALIASES);
  const names = isNameOptional && name !== undefined ? [name, undefined] : [name];
  let refusal: unknown;
  for (const some of all.length > aliases.length ? [all, aliases] : [aliases]) {
    for (const one of names) {
      try {
        return await host.agent.attach({ ...request, name: one, aliases: some });
      } catch (error) {
        if (!host.isNameTaken(error)) throw error;
        refusal = error;
      }
    }
  }
  throw refusal;
}

/** The agent gets a process by its pid, because the path can later stand for a different process. */
function targetOf(netns: string): Pick<AttachmentRequest, "netns" | "pid"> {
  const [, pid] = /^\/proc\/(\d+)\/ns\/net$/.exec(netns) ?? [];
  return pid === undefined ? { netns } : { pid: Number(pid) };
}

/** @param others the other attachments of the container */
function planRequest(
  wanted: WantedInterface,
  ip: string | undefined,
  others: readonly Attachment[],
): AttachmentRequest {
  const { network, mac } = wanted;
  const { name, aliases } = containerNames(wanted.name, wanted.aliases);
  // A name is unique in a network, so only the container's first interface there has it.
  const isFirst = !others.flatMap(({ interfaces }) => interfaces)
    .some(({ networkId, networkName }) => network === networkId || network === networkName);
  // Runtimes pass all ports of a container for each of its networks.
  const published = new Set(others.flatMap(({ ports }) => ports.map(formatPort)));
  const ports = new Map(wanted.publish.map((port) => [formatPort(port), port]));
  return {
    container: wanted.key,
    ...(wanted.isSandboxed && { sandboxed: true }),
    networks: [{ network, interface: wanted.interface, ip, mac }],
    name: isFirst ? name ?? undefined : undefined,
    aliases,
    publish: [...ports].filter(([text]) => !published.has(text)).map(([, port]) => port),
  };
}

function formatPort(one: PublishRequest | Attachment["ports"][number]): string {
  return `${one.hostAddress ?? ""}:${one.hostPort}:${one.port}/${one.protocol}`;
}

/** Translates a runtime's port mapping. */
export function parsePort(
  protocolText: string,
  address: string | undefined,
  ports: Pick<PublishRequest, "hostPort" | "port">,
): PublishRequest {
  const protocol = protocolText.toLowerCase();
  if (protocol !== "tcp" && protocol !== "udp") {
    throw new PluginError(
      "unsupported-field",
      `Cannot publish port ${ports.hostPort}/${protocol}: only tcp and udp are supported`,
    );
  }
  return { protocol, hostAddress: publishedAt(address) ?? undefined, ...ports };
}

/**
 * Detaches a container. It succeeds without an agent too, because after an error a runtime can keep the
 * namespace for ever. The next agent finds that the namespace has ended.
 */
export async function disconnect(host: PluginHost, key: string): Promise<void> {
  try {
    await retry(host, DISCONNECT_WAIT_SECONDS, () => detachAll(host.agent, (one) => one === key));
  } catch (error) {
    if (!isTryAgain(error)) throw error;
  }
}

/** Detaches the attachments with these keys. An error is thrown after all were tried. */
export async function detachAll(
  agent: PluginAgent,
  isMeant: (key: string) => boolean,
): Promise<void> {
  const errors: unknown[] = [];
  for (const { id, container } of await agent.attachments()) {
    if (container === null || !isMeant(container)) continue;
    await agent.detach(id).catch((error) => errors.push(error));
  }
  if (errors.length > 0) throw errors[0];
}

/** The interface of a container. It waits for an agent that has just started, and has not looked at the kernel yet. */
export function findInterface(
  host: PluginHost,
  key: string,
  waitSeconds: number,
): Promise<AttachmentInterface | undefined> {
  return retry(host, waitSeconds, async () => {
    const { ready } = await host.agent.status();
    const attachment = (await host.agent.attachments()).find(({ container }) => container === key);
    const [found] = attachment?.interfaces ?? [];
    if (ready || attachment === undefined || found?.interface) return found;
    throw new PluginError("try-again", "The agent is not ready. See `agent status`");
  });
}

function isTryAgain(error: unknown): boolean {
  return error instanceof PluginError && error.code === "try-again";
}

/** Finds a network that this host may join, by its id or name. */
export async function findNetwork(agent: PluginAgent, network: string): Promise<JoinableNetwork> {
  const all = await agent.joinableNetworks();
  return findJoinable(all, network, (message) => new PluginError("refused", message));
}

/**
 * A plugin cannot change a network, so it refuses a configuration that asks for more protection than the network has.
 * It ignores options that it cannot verify: the network may well satisfy them, and its containers must keep starting.
 */
export async function requireProtections(
  agent: PluginAgent,
  network: string,
  options: readonly ProtectiveOption[],
): Promise<void> {
  const asked = options.filter(({ protection }) => isVerifiable(protection));
  if (asked.length === 0) return;
  // The host's own state comes first, so that containers still start offline.
  const own = await findOwnNetwork(agent, network);
  const known = own && {
    internal: own.internal,
    encrypted: own.encryption !== null && (own.switchover?.step ?? "done") === "done",
  };
  if (findUnmet(asked, known) === undefined) return;
  const found = await findNetwork(agent, network);
  const unmet = findUnmet(asked, found);
  if (unmet === undefined) return;
  throw new PluginError(
    "invalid-configuration",
    `The option ${
      quote(unmet.key)
    } requests protection that the plugin cannot enable on ${found.name}. ` +
      howToProtect(found.name, unmet.protection),
  );
}

async function findOwnNetwork(
  agent: PluginAgent,
  network: string,
): Promise<OwnNetwork | undefined> {
  const own = await agent.projection().then(({ networks }) => networks, () => []);
  return own.find(({ id, name }) => network === id || network === name);
}

/** The host knows the networks of its endpoints without a leader. Only the leader can say that one has no IPv6. */
async function findPrefixes(agent: PluginAgent, network: string): Promise<NetworkPrefixes> {
  const found = await findOwnNetwork(agent, network);
  return found?.subnet6 === undefined ? await findNetwork(agent, network) : found;
}

/** Repeats an attempt after transient errors. No attempt begins after `waitSeconds`. */
async function retry<T>(
  host: PluginHost,
  waitSeconds: number,
  attempt: () => Promise<T>,
): Promise<T> {
  const endMs = performance.now() + waitSeconds * 1000;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!host.isTransient(error) && !isTryAgain(error)) throw error;
      if (performance.now() + PAUSE_MS > endMs) {
        throw new PluginError("try-again", messageOf(error), { cause: error });
      }
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}
