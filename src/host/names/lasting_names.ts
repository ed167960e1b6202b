import {
  type Cancel,
  Cidr,
  type Clock,
  decodeUtf8,
  encodeUtf8,
  type Id,
  type Logger,
  messageOf,
  RepeatingTask,
  requireFormat,
  view,
} from "../../base/mod.ts";
import {
  type BorderFile,
  type Host,
  type NameGate,
  type NameService,
  type Namespace,
  sandboxName,
} from "../../kernel/mod.ts";
import type { LocalEndpoint, Projection } from "../../model/mod.ts";
import { nameServerIn, workloadIdentityOf } from "../../protocol/mod.ts";
import { BORDER_FILE, EditedFile, JsonFile, NAMES_FILE } from "../files/mod.ts";
import type { RunFiles } from "../mod.ts";
import type { ClusterNames, NamedEndpoint } from "./server/directory.ts";
import type { FormerName } from "./server/former_names.ts";
import type { NameServer } from "./server/name_server.ts";

/** How long a change waits before it is written: a busy cluster sends many projections in a second. */
const WRITE_DELAY_MS = 1_000;

interface Names extends ClusterNames {
  readonly local: readonly LocalEndpoint[];
  readonly former?: readonly FormerName[];
}

interface Ports {
  readonly host: Host;
  readonly server: NameServer;
  readonly service: NameService;
  readonly files: RunFiles;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Keeps the names in the run directory, so that a restarted agent answers before it has found a leader. Workloads
 * ask it for outside names, too. The file lasts as long as the networks in the kernel do: until the next boot.
 */
export class LastingNames implements NameService {
  readonly #ports: Ports;
  readonly #file: EditedFile<Names>;
  readonly #writes: RepeatingTask;
  /** The sockets that were opened at the start, until the reconciler takes them over. */
  readonly #early = new Map<string, Cancel>();
  #unwritten: Names | null = null;
  #newest: Names | null = null;
  #lacksVirtualIps = false;

  /** Begins to answer with the names of the last process, in the sandboxes that it has left. */
  constructor(ports: Ports) {
    this.#ports = ports;
    this.#file = new EditedFile(ports.files, NAMES_FILE, {
      encode: (names) => encodeUtf8(JSON.stringify(names)),
      decode: (bytes) => JSON.parse(decodeUtf8(bytes)),
    });
    this.#writes = new RepeatingTask(ports.clock, () => this.#write());
    try {
      const names = this.#file.read();
      if (names !== null) this.#resume(names);
    } catch (error) {
      ports.logger.warn("Names cannot be resolved until a leader is found", {
        reason: messageOf(error),
      });
    }
  }

  /** Answers with these names from now on. */
  update({ networks, absent = [] }: Projection, local: readonly LocalEndpoint[]): void {
    this.#answerWith({ networks, absent, local });
  }

  useVirtualIps(isPossible: boolean): void {
    if (this.#lacksVirtualIps === !isPossible) return;
    this.#lacksVirtualIps = !isPossible;
    if (this.#newest !== null) this.#answerWith(this.#newest);
  }

  /** Until this call, workloads whose egress is denied get no outside names. */
  useGate(gate: NameGate): void {
    this.#ports.server.gate = gate;
  }

  /** Has the outside names of workloads, and what the border has counted. */
  get borderFile(): BorderFile {
    return new JsonFile(this.#ports.files, BORDER_FILE);
  }

  open(sandbox: Namespace, networkId: Id, ip: string): Cancel {
    const key = keyOf(sandbox, networkId);
    const early = this.#early.get(key);
    this.#early.delete(key);
    return early ?? this.#ports.service.open(sandbox, networkId, ip);
  }

  /** Closes the sockets that the reconciler has not taken over: each keeps its sandbox alive. */
  closeUnused(): void {
    for (const cancel of this.#early.values()) cancel();
    this.#early.clear();
  }

  /** Writes the last change, and stops. */
  close(): void {
    this.closeUnused();
    this.#writes.close();
    if (this.#file.isSplit) this.#unwritten = this.#newest;
    this.#write("writeWhole");
  }

  #answerWith(names: Names): void {
    const isUrgent = denyingAmong(names) !== denyingAmong(this.#newest);
    this.#unwritten = this.#newest = { ...names, lacksVirtualIps: this.#lacksVirtualIps };
    this.#ports.server.update(this.#newest, names.local);
    // After a crash, an older file would let denied queries out.
    if (isUrgent) this.#write();
    else this.#writes.later(WRITE_DELAY_MS);
  }

  #resume(names: Names & { readonly v?: unknown }): void {
    requireFormat(NAMES_FILE, names.v, 1);
    const { host, server, service } = this.#ports;
    this.#lacksVirtualIps = names.lacksVirtualIps === true;
    server.former.restore(names.former ?? []);
    server.update(names, names.local);
    for (const { id, name, subnet } of names.networks) {
      const sandbox = host.openNamed(sandboxName(name));
      if (sandbox === null) continue;
      try {
        const ip = nameServerIn(Cidr.parse(subnet)).toString();
        this.#early.set(keyOf(sandbox, id), service.open(sandbox, id, ip));
      } finally {
        sandbox.close();
      }
    }
  }

  #write(how: "write" | "writeWhole" = "write"): void {
    if (this.#unwritten === null) return;
    const { logger, server } = this.#ports;
    try {
      try {
        this.#file[how](encodeNames(this.#unwritten, server.former.save()));
      } catch (error) {
        // No names are better than outdated ones. This also makes room for the next try.
        this.#file.remove();
        throw error;
      }
      this.#unwritten = null;
    } catch (error) {
      logger.debug("Cannot save the names", { reason: messageOf(error) });
      this.#writes.later(WRITE_DELAY_MS);
    }
  }
}

const onlyNames = view<NamedEndpoint, NamedEndpoint>({
  show: ({ id, name, aliases, spoke, givenNames, ip, nodeId, ...rest }) => [
    {
      id,
      name,
      aliases,
      ...(spoke && { spoke }),
      ...(givenNames && { givenNames }),
      ip,
      nodeId,
      ...workloadIdentityOf(rest),
    },
  ],
});

function denyingAmong(names: Names | null): string {
  return names?.networks.flatMap(({ id, egress }) => egress === "deny" ? id : []).join() ?? "";
}

function keyOf({ identity }: Namespace, networkId: Id): string {
  return `${identity.inode} ${networkId}`;
}

/** Copies field by field, because the networks of a projection have secrets. */
function encodeNames(
  { networks, absent = [], local, lacksVirtualIps }: Names,
  former: readonly FormerName[],
): Names {
  return {
    networks: networks.map((
      { id, name, internal, addedSubnets, subnet, subnet6, endpoints, services, records, egress },
    ) => ({
      id,
      name,
      internal,
      subnet,
      ...(addedSubnets && { addedSubnets }),
      ...(subnet6 && { subnet6 }),
      ...(services && { services }),
      ...(records && { records }),
      ...(egress && { egress }),
      endpoints: onlyNames(endpoints),
    })),
    absent,
    local,
    former,
    ...(lacksVirtualIps && { lacksVirtualIps }),
  };
}
