import { after, DAY_MS, host, vault, WELL } from "../../../health/testing/observation.ts";
import type { Measurements } from "../measurements.ts";

const COUNTS = { sentPackets: 1, sentBytes: 100, receivedPackets: 2, receivedBytes: 200 };
const FAULTS = { replays: 3, integrityFailures: 4, faulty: [] };
/** The line of each node. */
export const LINE = {
  condition: "ok",
  lossRatio: 0.01,
  roundTripMs: 20,
  publicAddress: "192.0.2.7",
  path: "direct",
} as const;

const YEAR = { createdAt: after(0), expiresAt: after(365 * DAY_MS), revision: 1 };

/** A leader on an encrypted network: it has every family. */
export const OF_LEADER: Measurements = {
  observation: {
    ...WELL,
    nodes: WELL.nodes?.map((node) => ({ ...node, line: LINE })),
    networks: [vault(0, ["id2"])],
    operators: [{ id: "op1", name: "prometheus", role: "viewer", state: "active", ...YEAR }],
    tokens: [{ id: "image", role: "worker", usesLeft: 300, needsApproval: true, ...YEAR }, {
      id: "group",
      role: "worker",
      usesLeft: 300,
      isEphemeral: true,
      dead: true,
      ...YEAR,
    }],
    host: host({
      role: "manager",
      agentVersion: 'a "b"\\\n',
      manager: {
        role: "leader",
        term: 7,
        leaderId: "id1",
        lastIndex: 42,
        commitIndex: 42,
        appliedIndex: 42,
        voters: ["id1", "id2", "id3"],
        learners: [],
      },
      ipsec: {
        networks: [{ networkId: "vault", networkName: "vault", ...COUNTS, ...FAULTS }],
        refused: [
          { name: "guard-ingress", networkName: "vault", packets: 5, meaning: "" },
          { name: "XfrmInNoStates", networkName: null, packets: 6, meaning: "" },
        ],
        unreadable: null,
      },
    }),
  },
  traffic: [{ networkName: "vault", ...COUNTS }],
  reconciler: {
    rounds: 9,
    lastRoundMs: 5,
    lastNoopMs: null,
    repairs: 0,
    longestSliceMs: 3,
    eventLoopDelayMs: 1,
  },
  refusedFrames: [{ networkName: "vault", peer: "host2", frames: 7 }],
  limitedConnections: [{ networkName: "vault", limit: "maxConnectionRate", attempts: 3 }],
  api: { socket: { inFlight: 1, busy: 0, denied: 0, failed: 0 } },
  process: { cpuSeconds: 1.5, residentBytes: 75e6, startedAtMs: 0 },
};
