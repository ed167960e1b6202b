import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { RejectedError } from "../mod.ts";
import { TestPlanes } from "../testing/managers.ts";
import { commit } from "../testing/plane.ts";
import { requireNoVote } from "./role_changes.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

function ownerOf({ all: [first] }: TestPlanes) {
  if (first === undefined) throw new Error("there is a manager");
  return { first, principal: { kind: "node", id: first.id, role: "manager" } as const };
}

async function three(): Promise<TestPlanes> {
  const planes = await TestPlanes.found();
  await planes.join("host2");
  await planes.join("host3");
  await planes.voters(3);
  return planes;
}

function network(name: string, id: string) {
  return { kind: "network.create", body: { id, name, labels: {}, allowedNodes: "any" } } as const;
}

Deno.test(
  "the managers in the state vote, and a removed manager loses its vote",
  sanitized,
  async () => {
    await using planes = await three();
    const { first, principal } = ownerOf(planes);
    const [, second, third] = planes.all;
    assert(second !== undefined && third !== undefined);
    await commit(first.plane, principal, network("shop", first.plane.newId()));
    await commit(first.plane, principal, { kind: "node.remove", body: { id: third.id } });
    await planes.voters(2);
    assert.deepEqual(first.store.status().voters.toSorted(), [first.id, second.id].toSorted());
    while (second.machine.state.nodes.size !== 2) await new Promise((go) => setTimeout(go, 5));
    // Its connections end on every manager that learns of the removal.
    assert(planes.removed.filter((id) => id === third.id).length >= 2);
    assert.notEqual(second.machine.state.networkByName("shop"), undefined);
  },
);

Deno.test("a manager keeps its vote if a removal was meant for a worker", sanitized, async () => {
  await using planes = await three();
  const { first, principal } = ownerOf(planes);
  for (const { id, facts } of first.plane.state.managers()) {
    const body = { id, facts: { ...facts, featureLevel: Level.edge } };
    await commit(first.plane, principal, { kind: "node.describe", body });
  }
  await commit(first.plane, principal, { kind: "cluster.raise", body: { level: Level.edge } });
  const id = planes.all[2]?.id ?? "";
  first.store.remove = () => assert.fail("The vote was taken");
  await assert.rejects(
    commit(first.plane, principal, { kind: "node.remove", body: { id, ifRole: "worker" } }),
    { code: "revision-mismatch" },
  );
});

Deno.test("a manager that does not lead names the leader", sanitized, async () => {
  await using planes = await three();
  const { first, principal } = ownerOf(planes);
  const other = planes.all.find((one) => one !== first && !one.plane.leads);
  assert(other !== undefined && first.plane.leads);
  while (other.store.leader?.address === null || other.store.leader === null) {
    await new Promise((go) => setTimeout(go, 5));
  }
  const elsewhere = { code: "not-leader", leaderAddress: "192.0.2.1:7443" };
  const { plane } = other;
  assert.throws(() => plane.leader(), elsewhere);
  await assert.rejects(commit(plane, principal, network("a", plane.newId())), elsewhere);
});

Deno.test(
  "a deposed leader ends its streams, and a different manager takes over",
  sanitized,
  async () => {
    await using planes = await three();
    const { first } = ownerOf(planes);
    const deposed = first.plane.leader();
    const stream = await deposed.openStream(first.id, new AbortController().signal);
    const reader = stream.getReader();
    planes.cut.add(first.id);
    let isOpen = true;
    const drained = (async () => {
      while (!(await reader.read()).done);
      isOpen = false;
    })();
    while (first.plane.leads) await new Promise((go) => setTimeout(go, 5));
    // The stream ends with the leadership, not only after the node's silence.
    await new Promise((go) => setTimeout(go, 5));
    assert.equal(isOpen, false);
    await drained;
    assert.throws(() => first.plane.leader(), { code: "unavailable" });
    await assert.rejects(deposed.read(), { code: "unavailable" });
    const next = await planes.leader(planes.all.filter((one) => one !== first));
    await next.plane.leader().read();
    planes.cut.clear();
  },
);

Deno.test(
  "a removal that would leave no quorum is refused, and names the managers that do not answer",
  sanitized,
  async () => {
    await using planes = await three();
    const { first, principal } = ownerOf(planes);
    const [, second, third] = planes.all;
    assert(second !== undefined && third !== undefined);
    planes.cut.add(third.id);
    while (first.store.status().mayLose !== 0) await new Promise((go) => setTimeout(go, 5));
    const remove = (id: string) =>
      commit(first.plane, principal, { kind: "node.remove", body: { id } });
    const demote = (id: string) =>
      commit(first.plane, principal, { kind: "node.update", body: { id, role: "worker" } });
    for (const refused of [remove(second.id), demote(second.id)]) {
      await assert.rejects(refused, (error) => {
        assert(error instanceof RejectedError);
        assert.equal(error.code, "quorum-at-risk");
        assert.match(error.message, /Without host2 .* host3 does not answer/);
        return true;
      });
    }
    await remove(third.id);
    await planes.voters(2);
    await remove(second.id);
    await planes.voters(1);
    await assert.rejects(remove(first.id), { code: "last-manager" });
  },
);

Deno.test(
  "a leader that is demoted hands over first, and no manager votes from an empty disk",
  sanitized,
  async () => {
    await using planes = await three();
    const { first, principal } = ownerOf(planes);
    const demotion = { kind: "node.update", body: { id: first.id, role: "worker" } } as const;
    await assert.rejects(commit(first.plane, principal, demotion), { name: "UnavailableError" });
    const next = await planes.leader(planes.all.filter((one) => one !== first));
    // The change of membership waits for the first entry of its term, and so does this.
    await next.plane.leader().read();
    const node = next.machine.state.nodes.get(first.id);
    assert(node !== undefined);
    // The node may be a worker by then, but it must keep its log as long as it has a vote.
    assert.throws(() => requireNoVote(node, next.store), { code: "quorum-at-risk" });
    await commit(next.plane, principal, demotion);
    await planes.voters(2);
    assert(!next.store.status().voters.includes(first.id));
    requireNoVote(node, next.store);
    const promotion = { kind: "node.update", body: { id: first.id, role: "manager" } } as const;
    await commit(next.plane, { ...principal, id: next.id }, promotion);
    await planes.voters(3);
  },
);

/** The leader and the other managers, once all have a vote. */
async function led(planes: TestPlanes) {
  const leader = await planes.leader();
  const others = planes.all.filter((one) => one !== leader);
  const principal = { kind: "node", id: leader.id, role: "manager" } as const;
  const demote = ({ id }: { readonly id: string }, by = leader) =>
    commit(by.plane, principal, { kind: "node.update", body: { id, role: "worker" } });
  return { leader, others, demote };
}

Deno.test(
  "of two managers that are demoted at once, the second is refused if the quorum needs it",
  sanitized,
  async () => {
    await using planes = await three();
    await planes.join("host4");
    await planes.voters(4);
    const { leader, others: [dead, one, two], demote } = await led(planes);
    assert(dead !== undefined && one !== undefined && two !== undefined);
    planes.cut.add(dead.id);
    const outcomes = await Promise.allSettled([demote(one), demote(two)]);
    assert.deepEqual(outcomes.map(({ status }) => status), ["fulfilled", "rejected"]);
    const [, refused] = outcomes;
    assert(refused?.status === "rejected" && refused.reason instanceof RejectedError);
    assert.equal(refused.reason.code, "quorum-at-risk");
    await commit(
      leader.plane,
      { kind: "node", id: leader.id, role: "manager" },
      network("shop", leader.plane.newId()),
    );
  },
);

Deno.test(
  "a new leader demotes no manager while the previous leader is dead",
  sanitized,
  async () => {
    await using planes = await three();
    const { leader, others, demote } = await led(planes);
    planes.cut.add(leader.id);
    const next = await planes.leader(others);
    const other = others.find((one) => one !== next);
    assert(other !== undefined);
    await assert.rejects(demote(other, next), { code: "quorum-at-risk" });
    await commit(
      next.plane,
      { kind: "node", id: next.id, role: "manager" },
      network("shop", next.plane.newId()),
    );
    planes.cut.clear();
  },
);

Deno.test("a manager has lost its vote before it loses its role", sanitized, async () => {
  await using planes = await three();
  const { leader: { store, machine }, others, demote } = await led(planes);
  const withoutRole: string[] = [];
  store.watch(() => {
    const { nodes } = machine.state;
    withoutRole.push(...store.status().voters.filter((id) => nodes.get(id)?.role !== "manager"));
  });
  await Promise.all(others.map((other) => demote(other)));
  assert.deepEqual(withoutRole, []);
});

Deno.test(
  "a manager cannot promote itself by a request that waits behind its demotion",
  sanitized,
  async () => {
    await using planes = await three();
    const { leader: { plane }, others: [other], demote } = await led(planes);
    assert(other !== undefined);
    const self = { id: other.id, role: "manager" } as const;
    await Promise.all([
      demote(other),
      assert.rejects(
        commit(plane, { kind: "node", ...self }, { kind: "node.update", body: self }),
        /has just changed/,
      ),
    ]);
    assert.equal(plane.state.nodes.get(other.id)?.role, "worker");
  },
);

Deno.test("a demotion that comes again after a promotion takes no vote", sanitized, async () => {
  await using planes = await three();
  const { leader: { plane, store, id }, others: [other] } = await led(planes);
  assert(other !== undefined);
  const write = (role: "manager" | "worker") =>
    plane.leader().write({
      principal: { kind: "node", id, role: "manager" },
      requestId: role,
      from: null,
      bodyHash: role,
      command: { kind: "node.update", body: { id: other.id, role } },
    });
  const first = await write("worker");
  await write("manager");
  await planes.voters(3);
  assert.deepEqual(await write("worker"), first);
  assert.equal(store.status().voters.length, 3);
});
