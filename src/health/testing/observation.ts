/**
 * A cluster that is well, for tests to change.
 *
 * @module
 */
import type { HostStatus } from "../../model/mod.ts";
import { DEFAULT_SETTINGS } from "../../protocol/mod.ts";
import type {
  AuthorityView,
  EncryptionView,
  ManagersView,
  NetworkView,
  NodeView,
} from "../../protocol/schema/mod.ts";
import type { Observation } from "../notice.ts";

export const NOW_MS = Date.UTC(2026, 0, 31, 12);
export const DAY_MS = 86_400_000;

/** The timestamp of a moment after {@linkcode NOW_MS}. */
export function after(ms: number): string {
  return new Date(NOW_MS + ms).toISOString();
}

/** The node `host<index>`, whose id is `id<index>`. */
export function node(index: number, changes: Partial<NodeView> = {}): NodeView {
  return {
    id: `id${index}`,
    index,
    role: "manager",
    labels: {},
    hostname: `host${index}`,
    controlAddress: `192.0.2.${index}:7443`,
    vtepAddress: `192.0.2.${index}`,
    underlayMtuBytes: 1500,
    hostRoutes: [],
    encryption: "ok",
    gateway: "ok",
    agentVersion: "0.1.0",
    featureLevel: 1,
    certificates: [{ serial: "01", notAfter: after(89 * DAY_MS) }],
    joinedAt: after(-DAY_MS),
    revision: 1,
    alive: true,
    lastSeenAt: after(0),
    lastError: null,
    faults: [],
    ipsec: null,
    unguarded: [],
    ...changes,
  };
}

/** The status of the worker `host1`. */
export function host(changes: Partial<HostStatus> = {}): HostStatus {
  return {
    nodeId: "id1",
    clusterId: "cluster",
    incarnation: null,
    role: "worker",
    hostname: "host1",
    agentVersion: "0.1.0",
    controlAddress: "192.0.2.1:7443",
    vtepAddress: "192.0.2.1",
    encryption: "ok",
    gateway: "ok",
    connected: true,
    leaderAddress: "192.0.2.2:7443",
    certificateNotAfter: after(89 * DAY_MS),
    applied: "digest",
    ready: true,
    lastError: null,
    manager: null,
    faults: [],
    ipsec: null,
    unguarded: [],
    resources: {
      directories: [{ purpose: "state", path: "/var/lib/agent", freeBytes: 12e9 }],
      openFiles: 40,
      maxOpenFiles: 1024,
    },
    counters: {},
    ...changes,
  };
}

/** The network `shop`. It is encrypted if `encryption` is given. */
export function network(
  changes: Partial<NetworkView>,
  encryption?: Partial<EncryptionView>,
): NetworkView {
  return {
    id: "shop",
    name: "shop",
    vni: 4096,
    subnet: "10.64.0.0/24",
    labels: {},
    mtuBytes: null,
    allowedNodes: "any",
    unguardedNodes: [],
    internal: false,
    encrypted: encryption !== undefined,
    encryption: encryption === undefined ? null : {
      slot: 0,
      port: 20000,
      rotationIntervalMs: null,
      rotation: "by-interval",
      epochs: [],
      silent: [],
      away: [],
      ...encryption,
    },
    createdAt: after(-DAY_MS),
    revision: 1,
    ...changes,
  };
}

/** The encrypted network `vault`, whose newest key is `ageMs` old and is missing on these nodes. */
export function vault(ageMs = 0, missing: readonly string[] = []): NetworkView {
  const epochs = [{ epoch: 2, since: after(-ageMs), installed: [], missing, sending: [] }];
  return network({ id: "vault", name: "vault" }, { epochs });
}

/** The managers `host1`, `host2`, …, and whether the leader hears each. */
export function managers(...heard: readonly boolean[]): ManagersView {
  return {
    term: 7,
    leaderId: "id1",
    commitIndex: 42,
    mayLose: heard.filter(Boolean).length - Math.floor(heard.length / 2) - 1,
    items: heard.map((heard, at) => {
      const { id, hostname, controlAddress } = node(at + 1);
      const standing = at === 0 ? "leader" : "voter";
      return { id, hostname, controlAddress, standing, heard, silentMs: 0, lag: 0 };
    }),
  };
}

export const WELL: Observation = {
  nowMs: NOW_MS,
  host: host(),
  attachments: [],
  cluster: { id: "cluster", incarnation: "first", settings: DEFAULT_SETTINGS, revision: 1 },
  managers: managers(true, true, true),
  nodes: [node(1), node(2), node(3)],
  networks: [vault()],
};

/** An authority whose root has just begun to sign. */
export function authority(changes: Partial<AuthorityView>): AuthorityView {
  const roots = [{ pin: "pin", notAfter: after(3650 * DAY_MS) }];
  return {
    rootNumber: 1,
    since: after(0),
    roots,
    rotation: "none",
    knownTo: [],
    nodes: 3,
    pending: [],
    ...changes,
  };
}
