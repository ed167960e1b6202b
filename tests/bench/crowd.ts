import { encodeNews, type Id, type Piece, type PieceReader } from "../../src/base/mod.ts";
import { RunDirectory } from "../../src/host/files/mod.ts";
import { BootKeys } from "../../src/host/mod.ts";
import { createLogger, systemRandom } from "../../src/lib/sys/mod.ts";
import { idOf, StateConversation } from "../../src/manager/state/testing/conversation.ts";
import {
  type ClusterState,
  cutInstalled,
  type InstalledSource,
  type PiecedProjection,
  project,
} from "../../src/manager/state/mod.ts";
import type { InstalledEpochs, LocalEndpoint, Projection } from "../../src/model/mod.ts";
import { readProjection } from "../../src/protocol/mod.ts";

/** The host that is measured has the first index; its peers follow. */
const OWN_INDEX = 1;
const EPOCH = 1;
/** One command makes no more. */
const ENDPOINTS_AT_ONCE = 50;

export const OWN_ADDRESS = underlayAddress(OWN_INDEX);
export const UNDERLAY_PREFIX_LENGTH = 15;

export function underlayAddress(index: number): string {
  return `198.18.${index >> 8}.${index & 255}`;
}

/** What a host is told that is on encrypted networks with thousands of others, and what it knows by itself. */
export interface Crowd {
  readonly keys: BootKeys;
  /** Of the host's own endpoints. */
  readonly attachments: readonly LocalEndpoint[];
  /** Names of the networks. */
  readonly names: readonly string[];
  /** What a leader sends, one after the other: there are as many peers each time as were asked for. */
  readonly told: readonly PiecedNews[];
}

/** For a {@linkcode PieceReader}. */
export interface PiecedNews {
  readonly news: Uint8Array;
  readonly digest: string;
}

/** What {@linkcode gather} makes. */
export interface CrowdOptions {
  readonly networks: number;
  /** How many peers there are, one number for each time that the host is told; they only come. */
  readonly peers: readonly number[];
  readonly runDirectory: string;
  /** Path of the namespace that all endpoints of this host are attached to. */
  readonly workload: string;
}

/** A crowd, of which nothing but the result stays in memory. */
export function gather({ networks, peers, runDirectory, workload }: CrowdOptions): Crowd {
  const cluster = new CrowdState(networks);
  const keys = cluster.bootKeys(runDirectory);
  return {
    keys,
    names: cluster.names,
    attachments: cluster.names.map((name, place) => ({
      endpointId: idOf(endpointOf(name, OWN_INDEX)),
      networkId: idOf(name),
      target: { kind: "path", path: workload },
      interfaceName: `eth${place}`,
    })),
    told: peers.map((count) => cluster.tell(count)),
  };
}

/** Reads as the host does. */
export function readNews(reader: PieceReader, { news, digest }: PiecedNews): Projection {
  const projection = readProjection(reader, news, digest);
  if (projection === null) throw new Error("It is of another version");
  return projection;
}

/** A manager's state: peers, each with one endpoint on every network, that exist nowhere else. */
export class CrowdState implements InstalledSource {
  readonly names: readonly string[];
  readonly #cluster = new StateConversation();
  /** All can receive from all. */
  readonly #installed = new Map<Id, Piece>();
  #reports: readonly InstalledEpochs[] = [];
  #sent: PiecedProjection | null = null;
  #hosts = OWN_INDEX;

  constructor(networks: number) {
    this.names = Array.from({ length: networks }, (_, network) => `crowd${network}`);
    this.#say(`init host${OWN_INDEX} vtep=${OWN_ADDRESS}`);
    this.#say("token token uses=100000");
    for (const [place, name] of this.names.entries()) {
      this.#say(`network ${name} encrypted=${name} subnet=10.64.${place * 16}.0/20`);
    }
    this.#attach(OWN_INDEX, OWN_INDEX);
  }

  get state(): ClusterState {
    return this.#cluster.state;
  }

  installed(networkId: Id): Piece | null {
    return this.#installed.get(networkId) ?? null;
  }

  /** The first host gets one more endpoint on the first network. */
  addEndpoint(name: string): void {
    this.#say(`endpoint ${this.names[0]}/-${name}@host${OWN_INDEX}`);
  }

  /** Peers come until there are so many. */
  tell(peers: number): PiecedNews {
    const first = this.#hosts + 1;
    const last = OWN_INDEX + peers;
    for (let index = first; index <= last; index++) {
      this.#say(`join host${index} vtep=${underlayAddress(index)}`);
      this.#say(`publish host${index} key=${index}`);
    }
    this.#attach(first, last);
    this.#hosts = last;
    const projection = project(this.state, idOf(`host${OWN_INDEX}`), this);
    if (projection === null) throw new Error("The host is no member");
    const news = encodeNews(projection, this.#sent);
    this.#sent = projection;
    return { news, digest: projection.digest };
  }

  bootKeys(runDirectory: string): BootKeys {
    const keys = new BootKeys({
      files: new RunDirectory(runDirectory),
      boot: { text: "bench", renew: () => {} },
      firstReportNumber: 1,
      random: systemRandom,
      logger: createLogger({ level: "error", write: () => {} }),
    });
    const id = idOf(`host${OWN_INDEX}`);
    const incarnation = idOf("incarnation");
    const node = { id, index: OWN_INDEX, vtepAddress: OWN_ADDRESS };
    keys.projected({ incarnation, node: { ...node, bootKey: null } });
    const { number, bootKey } = keys.nextReport();
    if (bootKey === null) throw new Error("This host could not make a boot key");
    const { publicKey, bootId } = bootKey;
    const { outcome } = this.#cluster.apply({
      kind: "node.publish-key",
      body: { id, incarnation, bootKey: { publicKey, bootId, reportNumber: number } },
    });
    if (!outcome.ok) throw new Error(outcome.rejection.message);
    keys.projected({ incarnation, node: { ...node, bootKey: publicKey } });
    keys.answered(number, { seenBefore: 0 });
    return keys;
  }

  /** Hosts get an endpoint on every network, and say that they can receive. */
  #attach(first: number, last: number): void {
    const indexes = Array.from({ length: last - first + 1 }, (_, place) => first + place);
    const endpoints = this.names.flatMap((name) =>
      indexes.map((index) => `${name}/-${endpointOf(name, index)}@host${index}`)
    );
    for (let start = 0; start < endpoints.length; start += ENDPOINTS_AT_ONCE) {
      this.#say(`endpoint ${endpoints.slice(start, start + ENDPOINTS_AT_ONCE).join(" ")}`);
    }
    const reports = indexes.map((index): InstalledEpochs => ({
      nodeId: idOf(`host${index}`),
      epochs: [EPOCH],
      upTo: Number.MAX_SAFE_INTEGER,
    }));
    this.#reports = [...this.#reports, ...reports].sort((left, right) =>
      left.nodeId < right.nodeId ? -1 : 1
    );
    for (const name of this.names) {
      const networkId = idOf(name);
      this.#installed.set(networkId, cutInstalled(networkId, this.#reports));
    }
  }

  #say(line: string): void {
    const answer = this.#cluster.say(line);
    if (!answer.includes(" rev ")) throw new Error(`${line}: ${answer}`);
  }
}

function endpointOf(network: string, index: number): string {
  return `${network}x${index}`;
}
