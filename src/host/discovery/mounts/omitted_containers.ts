import { type Id, type Table, walk } from "../../../base/mod.ts";
import type { ProjectedNetwork } from "../../../model/mod.ts";
import { findUsedPrefix } from "../../../protocol/mod.ts";
import { formatNames, MAX_NAMED } from "../format_names.ts";
import type { Listing } from "../listing.ts";

/** The last answer for a table, and all else that it depends on. Faults are asked for every few seconds. */
const answers = new WeakMap<
  Table<unknown>,
  Map<string, { readonly shown: readonly unknown[]; readonly names: string }>
>();

/**
 * Names the containers of a network that a client's sockets omit. Empty: there are none.
 *
 * @param own the network's listing; absent: this host is no reader, so it knows only the names of endpoints
 * @param shown the listings that the client's sockets have
 * @param prefixes only containers with such labels count, if their labels are known
 */
export function omittedContainers(
  network: ProjectedNetwork,
  own: Listing | undefined,
  { shown, prefixes, nodeId, client, seesOwnHost = false }: {
    readonly shown: readonly Listing[];
    readonly prefixes: readonly string[];
    readonly nodeId: Id;
    readonly client: string;
    /** Whether the client finds the containers of this host by other means. */
    readonly seesOwnHost?: boolean;
  },
): string {
  const byClient = answers.getOrInsertComputed(own?.running ?? network.endpoints, () => new Map());
  const [key, tables] = [
    `${client} ${prefixes} ${seesOwnHost}`,
    shown.map(({ running }) => running),
  ];
  const last = byClient.get(key);
  if (last?.shown.length === tables.length && tables.every((one, at) => one === last.shown[at])) {
    return last.names;
  }
  const listed = new Set(
    tables.flatMap((table) => walk(table)).map(({ endpoint }) =>
      `${endpoint.nodeId} ${endpoint.workloadId ?? endpoint.name}`
    ),
  );
  const candidates = own === undefined
    ? walk(network.endpoints).filter(({ isHost, isSpare }) => !isHost && !isSpare)
      .map((endpoint) => ({ endpoint, name: endpoint.name ?? endpoint.ip }))
    : walk(own.running).flatMap(({ endpoint, metadata }) =>
      [metadata, ...metadata.sidecars ?? []].filter(({ labels }) =>
        findUsedPrefix(labels, prefixes) !== undefined
      )
        .map(({ name }) => ({ endpoint, name }))
    );
  const omitted = candidates.filter(({ endpoint, name }) =>
    !listed.has(`${endpoint.nodeId} ${endpoint.workloadId ?? endpoint.name}`) &&
    !(endpoint.nodeId === nodeId && (seesOwnHost || name.toLowerCase() === client.toLowerCase()))
  );
  const names = formatNames(omitted.slice(0, MAX_NAMED + 1).map(({ name }) => name));
  byClient.set(key, { shown: tables, names });
  return names;
}
