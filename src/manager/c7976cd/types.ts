/** The objects of c7976cd's state. Where a field is still there, `src/model/cluster.ts` explains it. */
import type { Id } from "../../base/mod.ts";
import type { Body } from "./bodies.ts";

export type OldNewNode = Body<"node.join">["node"];
export type OldSettings = Required<Body<"cluster.create">["settings"]>;

export interface OldCluster extends Omit<Body<"cluster.create">, "node" | "settings"> {
  /** Absent: 0. */
  readonly generation?: number;
  readonly settings: OldSettings;
  readonly settingsRevision: number;
}

export interface OldNode extends Omit<OldNewNode, "certificate"> {
  readonly index: number;
  readonly certificates: readonly OldNewNode["certificate"][];
  readonly bootKey:
    | Body<"node.publish-key">["bootKey"] & { readonly incarnation: Id; readonly revision: number }
    | null;
  readonly underlayRevision: number;
  readonly tokenId: Id | null;
  readonly joinedAtMs: number;
  readonly revision: number;
}

export interface OldNetworkKeys {
  readonly slot: number;
  readonly rotationIntervalMs: number | null;
  /** Newest first. */
  readonly epochs: readonly { readonly epoch: number; readonly sinceMs: number }[];
  readonly holders: readonly {
    readonly nodeId: Id;
    readonly since: number;
    readonly leftAtEpoch: number | null;
  }[];
  readonly formerHolders: readonly Id[];
  readonly rotation: "by-interval" | "due";
}

export interface OldNetwork
  extends Pick<Body<"network.create">, "id" | "name" | "labels" | "allowedNodes"> {
  readonly vni: number;
  readonly subnet: string;
  readonly mtuBytes: number | null;
  readonly keys: OldNetworkKeys | null;
  readonly createdAtMs: number;
  readonly revision: number;
}

export interface OldNetworkSecrets {
  readonly networkId: Id;
  readonly epochs: readonly { readonly epoch: number; readonly secret: string }[];
}

export interface OldEndpoint {
  readonly id: Id;
  readonly networkId: Id;
  readonly nodeId: Id;
  readonly name: string | null;
  readonly ip: string;
  readonly mac: string;
  readonly createdAtMs: number;
  readonly revision: number;
}

export interface OldToken {
  readonly id: Id;
  readonly secretHash: string;
  readonly role: string;
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
  readonly usesLeft: number;
  readonly revision: number;
}

export interface OldWaitingNumber {
  readonly kind: "slot" | "index";
  readonly number: number;
  readonly revision: number;
  readonly nodes: readonly Id[];
}

export type OldOutcome =
  | { readonly ok: true; readonly revision: number; readonly value: object }
  | { readonly ok: false; readonly rejection: { readonly code: string } };

export interface OldRequestRecord {
  readonly requestId: string;
  readonly principal: string;
  readonly bodyHash: string;
  readonly expiresAtMs: number;
  readonly outcome: OldOutcome;
}

/** What an allocator remembers beside the numbers in use. */
export interface SavedNumbers {
  readonly next: number;
  readonly freed: readonly number[];
}

/** A snapshot: one line of JSON. */
export interface OldSnapshot {
  readonly timeMs: number;
  readonly revision: number;
  readonly cluster: OldCluster | null;
  readonly nodes: readonly OldNode[];
  readonly networks: readonly OldNetwork[];
  readonly endpoints: readonly OldEndpoint[];
  readonly tokens: readonly OldToken[];
  readonly secrets: readonly OldNetworkSecrets[];
  readonly waiting: readonly OldWaitingNumber[];
  readonly nodeIndexes: SavedNumbers;
  readonly slots: SavedNumbers;
  readonly vnis: SavedNumbers;
  readonly generated: readonly OldRequestRecord[];
  readonly keyed: readonly OldRequestRecord[];
}
