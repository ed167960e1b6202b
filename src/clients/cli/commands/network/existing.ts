/**
 * `--if-not-exists`: what exists counts only if it is what the command asks for.
 *
 * @module
 */
import { canonicalJson, Cidr, isObject, type Json } from "../../../../base/mod.ts";
import type { Attachment, AttachmentRequest } from "../../../../model/mod.ts";
import { settingsOf } from "../../../../protocol/mod.ts";
import type {
  AllowedNodesRequest,
  NetworkRequest,
  NetworkView,
} from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { CommandError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { formatPort } from "../../published_port.ts";

/** A result of a command with `--if-not-exists`. */
export type Ensured<Result> = Result & { readonly changed: boolean };

/** A field, its value, and the value that is asked for; undefined: any. */
type Comparison = readonly [field: string, present: Json, asked: Json | undefined];

/** Makes a network, unless it exists. @throws {CommandError} when it exists, but differs */
export async function ensureNetwork(
  agent: AgentClient,
  request: NetworkRequest,
  options: { readonly force?: boolean } = {},
): Promise<Ensured<NetworkView>> {
  let network = await agent.network(request.name).catch(unless("not-found"));
  // The path takes ids, too.
  if (network?.name !== request.name) {
    const made = await agent.createNetwork(request, options).catch(unless("name-taken"));
    if (made !== null) return { ...made, changed: true };
    // A different host was quicker.
    network = await agent.network(request.name);
  }
  requireSame(`The network ${network.name}`, networkComparisons(network, request));
  return { ...network, changed: false };
}

/** @throws {CommandError} when the attachment is not that of the request */
export function requireSameAttachment(attachment: Attachment, request: AttachmentRequest): void {
  const { interfaces, name, aliases, ports } = attachment;
  const networks = request.networks.map(({ network }, at) =>
    interfaces[at]?.networkId === network ? interfaces[at].networkName : network
  );
  const published = (request.publish ?? []).map((
    { mode = "host", protocol = "tcp", hostAddress = null, ...rest },
  ) => formatPort({ mode, protocol, hostAddress, ...rest }));
  requireSame(`${attachment.netns}`, [
    ["networks", interfaces.map(({ networkName }) => networkName), networks],
    ...interfaces.flatMap((one, at): Comparison[] => [
      ["ip", one.ip, request.networks[at]?.ip],
      ["interface", one.interface, request.networks[at]?.interface],
    ]),
    ["name", name, request.name ?? null],
    ["aliases", asSet(aliases), asSet(request.aliases ?? [])],
    ["ports", asSet(ports.map(formatPort)), asSet(published)],
  ]);
}

/** What can change later is compared only if it is given. `internal` and `kubernetes` never change. */
function networkComparisons(network: NetworkView, request: NetworkRequest): Comparison[] {
  const present = settingsOf(network, network.encryption);
  const { name: _, allowedNodes = "any", unguardedNodes, subnet6, ...rest } = request;
  return [
    ...comparisonsOf(present, {
      internal: false,
      kubernetes: null,
      ...rest,
      // The network may have been encrypted since this command first created it.
      encrypted: request.encrypted || undefined,
      subnet6: subnet6 && canonicalPrefix(subnet6),
      unguardedNodes: unguardedNodes && asSet(unguardedNodes),
    }),
    [
      "allowedNodes",
      ruleOf(present.allowedNodes),
      allowedNodes === "any" ? undefined : ruleOf(allowedNodes),
    ],
  ];
}

/** One for each value that is asked for, at any depth. */
function comparisonsOf(present: object, asked: object, above: string = ""): Comparison[] {
  const values = new Map<string, Json>(Object.entries(present));
  return Object.entries(asked).flatMap(([name, wanted]): Comparison[] => {
    const value = values.get(name) ?? null;
    return isObject(value) && isObject(wanted)
      ? comparisonsOf(value, wanted, `${above}${name}.`)
      : [[above + name, value, wanted]];
  });
}

/** An IPv6 prefix has many spellings. Text that is no prefix stays, and so differs from every one. */
function canonicalPrefix(text: string): string {
  try {
    return `${Cidr.parse(text)}`;
  } catch {
    return text;
  }
}

function ruleOf(allowed: AllowedNodesRequest): Json {
  return allowed === "any"
    ? allowed
    : { ids: asSet(allowed.ids ?? []), labels: allowed.labels ?? {} };
}

function asSet(texts: readonly string[]): string[] {
  return [...new Set(texts)].sort();
}

function requireSame(subject: string, comparisons: readonly Comparison[]): void {
  const differences = comparisons.flatMap(([field, present, asked = present]) => {
    const [is, wanted] = [canonicalJson(present), canonicalJson(asked)];
    return is === wanted ? [] : [`${field} is ${is}, not ${wanted}`];
  });
  if (differences.length === 0) return;
  throw new CommandError(
    EXIT_CODES.failed,
    `${subject} already exists with different settings: ${
      differences.join("; ")
    }. Nothing was changed`,
  );
}

/** Turns one refusal into null. */
function unless(code: RefusedError["problem"]["code"]): (error: unknown) => null {
  return (error) => {
    if (error instanceof RefusedError && error.problem.code === code) return null;
    throw error;
  };
}
