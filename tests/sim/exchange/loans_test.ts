/** Single scenes of a till that has missed epochs, and borrows the newest one from its back office. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeBase64url, present } from "../../../src/base/mod.ts";
import { decodeMessage, encodeMessage } from "../../../src/host/offline/keys/message.ts";
import { isStatement } from "../../../src/host/offline/keys/statements.ts";
import { Journal } from "../../../src/lib/esp/mod.ts";
import type { Host, Memory } from "./host.ts";
import { NETWORK } from "./leader.ts";
import { Site } from "./site.ts";
import {
  afterWeekend,
  epochTo,
  lendsOf,
  loansIn,
  messageOf,
  rewrite,
  type Scene,
} from "./weekend.ts";

function snapshotOf({ memory }: Host): Memory {
  const journal = new Journal();
  for (const sa of memory.sas.values()) journal.add(sa);
  return { ...memory, journal, sas: new Map(memory.sas), sending: new Map(memory.sending) };
}

Deno.test("loans: a till finds its back office, whichever has booted, and keeps its other pair", () => {
  // After 7 rotations, the lent epoch has the tag of the till's own.
  for (const rotations of [1, 7, 20]) {
    for (const booted of ["till", "office"] as const) {
      const scene = afterWeekend(rotations);
      const { site, till, office, scale } = scene;
      site.reboot(scene[booted]);
      site.run(4_000);
      assert(site.talk(till, office) && site.talk(till, scale), `${rotations}, ${booted}`);
      assert.deepEqual([epochTo(till, office), epochTo(till, scale)], [rotations + 1, 1]);
      assert.deepEqual(till.exchange?.closedPairs(), []);
    }
  }
});

Deno.test("loans: the SAs stay through restarts and the leader's return, and the hosts fall silent", () => {
  const { site, till, office, scale } = afterWeekend(3);
  site.reboot(till, scale);
  site.run(4_000);
  const used = till.memory.sending.get(office.nodeId)?.context;
  for (const host of [till, office]) {
    site.restartAgent(host);
    site.run(4_000);
  }
  const sent = site.recording.length;
  site.run(60_000);
  assert.equal(site.recording.length, sent);
  for (const host of site.hosts) site.linked.add(host);
  site.run(5_000);
  assert(site.talk(till, office) && site.talk(till, scale));
  assert.equal(till.memory.sending.get(office.nodeId)?.context, used);
  assert.equal(till.memory.statements.size, 0);
});

Deno.test("loans: no datagram shows a secret, and none is lent to a host that has the epoch", () => {
  const { site, till, office, scale } = afterWeekend(2);
  site.reboot(till, office, scale);
  site.run(4_000);
  const secret = present(site.leader.epochs[0], "an epoch").secret;
  assert(!site.recording.some(({ bytes }) => decodeUtf8(bytes).includes(secret)));
  assert.deepEqual(new Set(loansIn(site).map(({ from }) => from)), new Set([office.vtepAddress]));
  const sealed = new Set(loansIn(site).map((one) => lendsOf(one)?.[NETWORK]?.secret));
  assert.equal(sealed.size, 2, "one for each borrower");
});

Deno.test("loans: a host that was removed or has left the network gets nothing", () => {
  const changes: readonly ((scene: Scene) => void)[] = [
    ({ site, till }) => site.leader.members.delete(till.nodeId),
    ({ site, till }) => present(site.leader.members.get(till.nodeId), "a member").state = "left",
  ];
  for (const change of changes) {
    const { site, till, office } = afterWeekend(2, (scene) => {
      change(scene);
      scene.site.excuse(scene.till);
    });
    site.recording.length = 0;
    site.reboot(till);
    site.run(10_000);
    assert(site.recording.some(({ to }) => to === office.vtepAddress));
    assert.deepEqual(
      site.recording.filter(({ from, to }) =>
        from === office.vtepAddress && to === till.vtepAddress
      ),
      [],
    );
  }
});

Deno.test("loans: a borrowed epoch is not passed on", () => {
  const { site, till, office, scale } = afterWeekend(2);
  site.isBlocked = ({ from, to }) => from === scale.vtepAddress && to === office.vtepAddress;
  site.reboot(till);
  site.run(4_000);
  site.reboot(scale);
  site.run(4_000);
  assert.deepEqual([epochTo(till, office), epochTo(scale, till)], [3, 1]);
  assert(!loansIn(site).some(({ from }) => from === till.vtepAddress));
});

Deno.test("loans: a false epoch costs the liar's pair alone, also when the leader is back", () => {
  for (const epoch of [2, 3, 8, Number.MAX_SAFE_INTEGER]) {
    const { site, till, office, scale } = afterWeekend(2);
    rewrite(site, scale, (message) => ({
      ...message,
      receives: { [NETWORK]: [epoch] },
      lends: { [NETWORK]: { epoch, secret: encodeBase64url(site.random.bytes(32)) } },
    }));
    site.reboot(till);
    site.run(4_000);
    assert.equal(epochTo(till, scale), epoch);
    assert(site.talk(till, office) && !site.reaches(till, scale));
    assert((till.memory.journal.newestEpochs.get(NETWORK) ?? 0) <= 1);
    site.excuse(scale);
    site.linked.add(till).add(office);
    for (let left = 8; left > 0; left--) {
      site.run(1_000);
      assert(site.talk(till, office));
      assert.equal(epochTo(till, office), site.leader.epochs[0]?.epoch);
      site.retire({ isTimeUp: true });
      site.leader.rotate();
    }
  }
});

Deno.test("loans: a peer lends once for two keys, however many epochs it offers", () => {
  const { site, till, office } = afterWeekend(1);
  let epoch = 1;
  rewrite(site, office, (message) => ({
    ...message,
    receives: {},
    hybridLends: undefined,
    lends: { [NETWORK]: { epoch: ++epoch, secret: "A".repeat(43) } },
  }));
  site.reboot(till);
  site.run(4_000);
  const [installations, offered] = [site.installations, epoch];
  site.run(30_000);
  assert(epoch > offered);
  assert.equal(site.installations, installations);
});

Deno.test("loans: a till that was set back borrows no epoch that it has used", () => {
  for (const moment of ["before the peer's key", "before the loan"]) {
    const { site, till, office } = afterWeekend(2);
    site.reboot(till);
    site.isBlocked = (one) => moment !== "before the loan" || lendsOf(one) !== undefined;
    site.run(4_000);
    const snapshot = snapshotOf(till);
    site.isBlocked = () => false;
    site.run(5_000);
    assert(site.talk(till, office), moment);
    site.excuse(till);
    till.memory = snapshot;
    for (const host of [till, office]) site.restartAgent(host);
    site.run(12_000);
    assert.equal(epochTo(till, office), undefined, moment);
  }
});

Deno.test("loans: a till that was set back borrows no epoch that it had from the leader", () => {
  const site = new Site(1, 2);
  const [till, office] = site.hosts as [Host, Host];
  const snapshot = snapshotOf(till);
  site.leader.rotate();
  site.run(1_000);
  site.retire();
  site.cut(till);
  site.leader.change();
  site.run(500);
  site.cut(office);
  site.excuse(till);
  till.memory = snapshot;
  for (const host of [till, office]) site.restartAgent(host);
  site.run(12_000);
  assert.deepEqual([site.reaches(till, office), loansIn(site)], [false, []]);
});

Deno.test("loans: a host of release 0.4.0 is offered none, and its statements are read", () => {
  const { site, till, office } = afterWeekend(2);
  rewrite(site, till, ({ newest: _, ...message }) => message);
  site.reboot(till);
  site.run(10_000);
  assert.deepEqual([site.reaches(office, till), loansIn(site)], [false, []]);
  const { bootKey, projectedKey, ownKey, receives } = present(
    office.memory.statements.get(till.nodeId),
    "a statement",
  );
  assert(isStatement({ bootKey, projectedKey, ownKey, receives }));
});

Deno.test("loans: a message with a malformed loan is none", () => {
  const { site, till, office } = afterWeekend(1);
  site.reboot(till);
  site.run(4_000);
  const good = messageOf(present(loansIn(site)[0], "a loan"));
  const secret = "A".repeat(43);
  const faults: readonly object[] = [
    { lends: null },
    { lends: { [NETWORK]: { epoch: 0, secret } } },
    { lends: { [NETWORK]: { epoch: 2 ** 53, secret } } },
    { lends: { [NETWORK]: { epoch: 2, secret: "AAAA" } } },
    { lends: { shop: { epoch: 2, secret } } },
    { hybridLends: { [NETWORK]: { epoch: 2, secret: "AAAA" } } },
    { seedId: 1 },
    { newest: { [NETWORK]: "1" } },
  ];
  for (const fault of faults) {
    const bytes = encodeMessage(
      { ...good, ...fault },
      present(office.projection, "a projection"),
      office.signer,
    );
    assert.equal(decodeMessage(bytes), null, JSON.stringify(fault));
  }
});

Deno.test("loans: a lender that has booted names no SA before it has heard the borrower's request", () => {
  const { site, till, office } = afterWeekend(2);
  site.run(4_000);
  // The office's answers are lost until it has SAs, so the till would learn of its key and its SAs at once.
  site.isBlocked = (one) => {
    const { echo, receives } = messageOf(one);
    return one.from === office.vtepAddress && echo !== null && receives[NETWORK] === undefined;
  };
  site.reboot(office);
  site.run(8_000);
  site.isBlocked = () => false;
  site.run(8_000);
  assert(site.talk(till, office));
});
