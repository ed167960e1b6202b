import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { KeyMember } from "../testing/members.ts";
import { commit, TestPlane } from "../testing/plane.ts";

Deno.test("members exchange addresses only while each of them asks for it", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const join = (name: string) => KeyMember.join(cluster, name);
  const all = [await join("a"), await join("b"), await join("c")] as const;
  const [a, b, c] = all;
  const homeOf = ({ member: { facts: { controlAddress, vtepAddress } } }: KeyMember) => (
    { controlAddress, vtepAddress }
  );
  const asks = (one: KeyMember, place: KeyMember) =>
    one.report([], { facts: { ...one.member.facts, ...homeOf(place) } });
  const assertAt = (...places: readonly KeyMember[]) =>
    assert.deepEqual(
      all.map(({ id }) => cluster.plane.state.nodes.get(id)?.facts.vtepAddress),
      places.map((place) => homeOf(place).vtepAddress),
    );

  await asks(a, b);
  await asks(a, a);
  await asks(b, a);
  assertAt(a, b, c);

  await asks(b, c);
  clock.pass(10_000);
  await asks(a, b);
  await asks(c, a);
  assertAt(a, b, c);
  assert.equal((await asks(b, c)).keepsOldAddresses, undefined);
  assertAt(b, c, a);
  assert.equal((await asks(a, b)).objection, undefined);

  // An exchange that was proposed before this one would give `c`'s present address a second holder.
  const body = { id: a.id, facts: a.member.facts, partners: [{ id: b.id, ...homeOf(b) }] };
  await assert.rejects(
    commit(cluster.plane, { kind: "node", id: a.id, role: "worker" }, {
      kind: "node.describe",
      body,
    }),
    /not currently held by both/,
  );
  assertAt(b, c, a);
});
