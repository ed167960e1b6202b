// A real leader on a hand clock, and ephemeral hosts that exist only in its state.
import { encodeBase32, encodeBase64url } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { OWN_LEVEL, StreamFrame } from "../../../protocol/mod.ts";
import { commit, factsOf, newCsr, reportOf, TestPlane, testRandom } from "./plane.ts";
import { TestReader } from "./reader.ts";

export const ABLE = { featureLevel: OWN_LEVEL, encryption: "ok" };

/** The refusal of a host that must wait for the node `a`. */
export const WAITS = {
  code: "unavailable",
  message: /The ephemeral node a has this host's name or address/,
};

/** The manager `first`, and hosts that are removed after 5 minutes. Each has its own site, which needs no probe. */
export async function group(...names: string[]) {
  const clock = new HandClock();
  const cluster = await TestPlane.found({ clock, facts: factsOf("first", ABLE) });
  const newToken = () => cluster.token({ uses: 100, lifetimeMs: 1e9, removeAfterMs: 300_000 });
  const token = await newToken();
  const node = (name: string) => cluster.plane.state.nodeByName(name);
  const join = (name: string, changes = {}, { secret } = token) =>
    cluster.plane.leader().join({
      v: 1,
      secret: encodeBase32(secret),
      csr: newCsr(),
      facts: factsOf(name, ABLE),
      probe: encodeBase64url(testRandom.bytes(16)),
      nowMs: clock.nowMs(),
      site: name,
      newSite: true,
      ...changes,
    }, "127.0.0.1");
  /** The hosts whose kernels answer echoes. */
  const working = new Set<string>();
  /** The name of the host behind each order to probe. */
  const asked: string[] = [];
  /** Whether a working host's replies reach this peer on this network. Tests replace it. */
  const underlay = { connects: (_peer: string, _networkId: string) => true };
  const received = new Map<string, string>();
  /** Connects a host, which then probes as the leader orders. */
  const connect = async (name: string) => {
    const [leader, { id }] = [cluster.plane.leader(), node(name)];
    const stream = await TestReader.open(cluster, id);
    (async () => {
      for (let frame; (frame = await stream.next());) {
        if (frame.kind === StreamFrame.projection) received.set(name, frame.header.digest);
        if (frame.kind !== StreamFrame.liveness) continue;
        asked.push(name);
        const { orderId, networkId, nodeIds } = frame.header;
        const works = (nodeId) =>
          underlay.connects(name, networkId) &&
          [...working].some((one) => node(one)?.id === nodeId);
        const answered = nodeIds.filter(works);
        const unanswered = nodeIds.filter((one) => !works(one));
        leader.answered(id, "liveness", { v: 1, orderId, answered, unanswered });
      }
    })();
    return stream;
  };
  const report = (name: string, more = {}) =>
    cluster.plane.leader().report(
      node(name).id,
      reportOf(node(name).facts, { received: received.get(name) ?? null, ...more }),
    );
  /** Time passes while the manager and these hosts report. */
  const pass = async (seconds: number, ...alive: string[]) => {
    for (let left = seconds; left > 0; left -= 5) {
      clock.pass(5000);
      for (const name of ["first", ...alive]) await report(name);
      // Writes are ordered, so this waits for those that the timers have begun.
      await commit(cluster.plane, cluster.manager, { kind: "time.tick", body: {} });
    }
  };
  const obstacle = (name: string) =>
    cluster.plane.leader().peek().liveness(node(name).id).removalBlockedBy;
  for (const name of names) await join(name);
  await pass(5, ...names);
  return {
    clock,
    cluster,
    newToken,
    node,
    join,
    working,
    underlay,
    asked,
    connect,
    report,
    pass,
    obstacle,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
