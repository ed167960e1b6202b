import assert from "node:assert/strict";
import { systemRandom } from "../../../lib/sys/mod.ts";
import type { DialOrder, DialResult, JoinRequest, Node } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { DialTrials } from "./dial_trials.ts";

const OWN = "192.168.1.2:7443";

/** Nodes in sites of their own, behind NATs. Only the addresses in `leadsTo` lead anywhere. */
class Scene {
  readonly nodes = new Map<string, Node>();
  readonly leadsTo = new Map<string, string>();
  /** Pairs such as `a>b`, in which the first cannot dial the second. */
  readonly cuts = new Set<string>();
  readonly off = new Set<string>();
  readonly starting = new Set<string>();
  /** The mark that each node shows now. */
  readonly marks = new Map<string, string | null>();
  orders = 0;
  readonly trials = new DialTrials({
    state: () => ({
      nodes: this.nodes,
      siteMembers: new Map(
        [...this.nodes.values()].map(({ site = "" }) => [site, new Set<string>()]),
      ),
    }),
    questions: { askOne: (id, _kind, order) => Promise.resolve(this.#carryOut(id, order)) },
    clock: { nowMs: () => 3_600_000, monotonicMs: () => 0, schedule: () => () => {} },
    random: systemRandom,
    isConnected: (id) => !this.off.has(id),
    isSilent: (id) => this.off.has(id),
    isHeard: (id) => !this.off.has(id) && !this.starting.has(id),
  });

  constructor(roles: Record<string, Node["role"]>, site?: string) {
    for (const [id, role] of Object.entries(roles)) {
      const node = { id, role, site: site ?? id, joinedAtMs: 0, ...partyOf(id) };
      this.nodes.set(id, node as unknown as Node);
      this.leadsTo.set(`${id}.example:7443`, id);
    }
  }

  /** Resolves with whether the update was written. */
  update(id: string, change: Partial<Pick<Node, "role" | "publicAddresses">>): Promise<boolean> {
    return this.trials.update({ id, ...change }, () => {
      this.nodes.set(id, { ...this.nodes.get(id), ...change } as Node);
      return Promise.resolve(true);
    });
  }

  #carryOut(from: string, { mark, targets }: Omit<DialOrder, "orderId">) {
    this.orders++;
    this.marks.set(from, mark);
    const results = targets.map(({ id, addresses, mark }): DialResult => {
      const found = addresses.flatMap((address) => this.leadsTo.get(address) ?? [])
        .filter((to) => !this.cuts.has(`${from}>${to}`) && !this.off.has(to));
      const isReached = found.some((to) =>
        mark === undefined ? to === id : this.marks.get(to) === mark
      );
      const outcome = isReached ? "reached" : found.length > 0 ? "elsewhere" : "silent";
      return { id, outcome, reason: outcome };
    });
    return { v: 1, orderId: "", listenFault: null, results } as const;
  }
}

function partyOf(hostname: string) {
  const facts = { hostname, controlAddress: OWN, featureLevel: Level.sites };
  return { facts, publicAddresses: [`${hostname}.example:7443`] };
}

const PROMOTE = { role: "manager" } as const;

Deno.test("a promotion needs every pair in both directions, and leaves the port free either way", async () => {
  for (
    const [cut, message] of [
      ["a>c", /^c cannot be a manager: the manager a cannot reach it/],
      ["b>c", /the manager b cannot reach it/],
      ["c>a", /it cannot reach the manager a/],
      ["c>b", /it cannot reach the manager b/],
    ] as const
  ) {
    const scene = new Scene({ a: "manager", b: "manager", c: "worker" });
    scene.cuts.add(cut);
    await assert.rejects(scene.update("c", PROMOTE), { code: "managers-apart", message });
    assert.deepEqual([scene.nodes.get("c")?.role, scene.marks.get("c")], ["worker", null]);
    scene.cuts.clear();
    assert.ok(await scene.update("c", PROMOTE));
    assert.equal(scene.marks.get("c"), null);
  }
});

Deno.test("a cluster of one site promotes without a trial", async () => {
  const scene = new Scene({ a: "manager", b: "worker" }, "default");
  assert.ok(await scene.update("b", PROMOTE));
  assert.equal(scene.orders, 0);
});

Deno.test("a dead manager does not hold up its replacement, and one that starts does", async () => {
  const scene = new Scene({ a: "manager", b: "manager", c: "worker", d: "worker" });
  scene.starting.add("b");
  await assert.rejects(scene.update("c", PROMOTE), {
    code: "unavailable",
    message: /and b has not/,
  });
  scene.off.add("b").add("d");
  await assert.rejects(scene.update("d", PROMOTE), {
    message: /it is not reporting to the leader/,
  });
  assert.ok(await scene.update("c", PROMOTE));
});

Deno.test("two promotions at once are tried against each other", async () => {
  const scene = new Scene({ a: "manager", b: "worker", c: "worker" });
  scene.cuts.add("b>c");
  const [first, second] = [scene.update("b", PROMOTE), scene.update("c", PROMOTE)];
  await assert.rejects(second, { message: /the manager b cannot reach it/ });
  assert.ok(await first);
});

Deno.test("public addresses may not lead elsewhere or cut a manager off, but may mend one", async () => {
  const scene = new Scene({ a: "manager", b: "manager" });
  const set = (...publicAddresses: string[]) => scene.update("b", { publicAddresses });
  await assert.rejects(set(), { message: /a would no longer reach the manager b/ });
  await assert.rejects(set("b.example:7443", "a.example:7443"), { message: /not lead to b/ });
  assert.ok(await set("b.example:7443", "later.example:7443"));
  scene.off.add("b");
  assert.ok(await set("moved.example:7443"));
});

Deno.test("a joining manager is first told whom to dial, and is then dialled", async () => {
  const scene = new Scene({ a: "manager" });
  const join = (dials?: readonly DialResult[]) => {
    const request = { ...partyOf("b"), probe: "mark", dials } as unknown as JoinRequest;
    return scene.trials.join(request, "b", () => Promise.resolve(true));
  };
  const targets = [{ id: "a", addresses: ["a.example:7443", OWN] }];
  await assert.rejects(join(), { code: "trial-needed", details: { targets } });
  await assert.rejects(
    join([{ id: "a", outcome: "silent", reason: "" }]),
    /not reach the manager a/,
  );
  const reached = [{ id: "a", outcome: "reached", reason: "" }] as const;
  scene.leadsTo.set("b.example:7443", "b");
  await assert.rejects(join(reached), /a cannot reach it.*join with --public/);
  scene.marks.set("b", "mark");
  assert.ok(await join(reached));
});
