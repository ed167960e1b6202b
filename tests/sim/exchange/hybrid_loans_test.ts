/** Loans resist an attacker who can break X25519, and nobody on the wire can force the form that does not. */
import assert from "node:assert/strict";
import { decodeBase64url, encodeBase64url } from "../../../src/base/mod.ts";
import { encodeMessage } from "../../../src/host/offline/keys/message.ts";
import { agreeKey, keyContext, maskSecret } from "../../../src/lib/esp/mod.ts";
import { NETWORK } from "./leader.ts";
import { afterWeekend, epochTo, lendsOf, loansIn, messageOf, rewrite } from "./weekend.ts";

/** The epochs that someone with both private boot keys finds in the recording of the office's loans to the till. */
function brokenEpochs({ site, till, office }) {
  const partyOf = ({ nodeId, memory }) => ({ id: nodeId, bootPublicKey: memory.pair.publicKey });
  const agreed = agreeKey(till.memory.pair, office.memory.pair.publicKey);
  const loans = loansIn(site).filter(({ to }) => to === till.vtepAddress);
  assert.notDeepEqual(loans, []);
  const found = loans.map((one) => lendsOf(one)[NETWORK]).filter(({ epoch, secret }) => {
    const context = keyContext({
      ...office.projection,
      networkId: NETWORK,
      epoch,
      sender: partyOf(office),
      receiver: partyOf(till),
    });
    const guess = maskSecret(decodeBase64url(secret), { agreed, loanSecret: null }, context);
    return site.leader.epochs.some((one) => one.secret === encodeBase64url(guess));
  });
  return [...new Set(found.map(({ epoch }) => epoch))];
}

/** Removes the loan secrets from what a host has stored, as if it had last heard of a leader under 0.8.0. */
function forgetSecrets(site, host) {
  const without = ({ loanSecrets: _, ...projection }) => projection;
  host.disk = without(host.disk);
  host.memory.projection = without(host.memory.projection);
  site.restartAgent(host);
}

/** Makes a host behave like 0.8.0 on the wire until the result is called: it names no secrets, and reads no hybrid loan. */
function fallBack(site, host) {
  let isOld = true;
  rewrite(site, host, (message) => isOld ? { ...message, seedId: undefined } : message);
  const deliver = site.deliver.bind(site);
  site.deliver = (datagram) => {
    if (!isOld || datagram.to !== host.vtepAddress) return deliver(datagram);
    const { signer, projection } = site.hosts.find((one) => one.vtepAddress === datagram.from);
    const read = { ...messageOf(datagram), hybridLends: undefined };
    deliver({ ...datagram, bytes: encodeMessage(read, projection ?? host.disk, signer) });
  };
  site.restartAgent(host);
  return () => {
    isOld = false;
    site.restartAgent(host);
  };
}

/** The office follows one more rotation, and is offline again. */
function rotateAtOffice({ site, office }) {
  site.linked.add(office);
  site.leader.rotate();
  site.run(500);
  site.cut(office);
}

Deno.test("hybrid loans: both boot keys and the whole recording do not reveal a lent epoch", () => {
  for (const booted of ["till", "office"]) {
    const scene = afterWeekend(2);
    scene.site.reboot(scene[booted]);
    scene.site.run(4_000);
    assert(scene.site.talk(scene.till, scene.office));
    assert.deepEqual(brokenEpochs(scene), []);
  }
});

Deno.test("hybrid loans: a host without the same secrets still reconnects, under X25519 alone", () => {
  const changes = [
    ({ site, till }) => forgetSecrets(site, till),
    ({ site, office }) => forgetSecrets(site, office),
    ({ site, till }) => fallBack(site, till),
    ({ till }) => {
      const secrets = [{ id: NETWORK, secret: "A".repeat(43) }];
      till.disk = { ...till.disk, loanSecrets: { seedId: "o".repeat(25) + "a", secrets } };
    },
  ];
  for (const change of changes) {
    const scene = afterWeekend(2);
    change(scene);
    scene.site.reboot(scene.till);
    scene.site.run(8_000);
    assert(scene.site.talk(scene.till, scene.office), `${change}`);
    assert.deepEqual(brokenEpochs(scene), [3]);
  }
});

Deno.test("hybrid loans: a borrower ignores a loan under secrets that it does not have", () => {
  const { site, till, office } = afterWeekend(2);
  rewrite(site, office, (message) => ({ ...message, seedId: "o".repeat(25) + "a" }));
  site.reboot(till);
  site.run(8_000);
  assert.notDeepEqual(loansIn(site), []);
  assert.equal(epochTo(till, office), undefined);
});

Deno.test("hybrid loans: the disk has new loan secrets at once", () => {
  const { site, till } = afterWeekend(0, ({ site, till }) => {
    site.leader.members.get(till.nodeId).isOld = true;
    site.linked.add(till);
    site.run(500);
    till.writeDisk();
    assert.equal(till.disk.loanSecrets, undefined);
    site.leader.members.get(till.nodeId).isOld = false;
    site.run(500);
  });
  assert.deepEqual(till.disk.loanSecrets, site.leader.loanSecrets);
});

Deno.test("hybrid loans: replaying requests from before an upgrade does not force the old form", () => {
  const scene = afterWeekend(2);
  const { site, till, office } = scene;
  site.isBlocked = (one) => one.to === till.vtepAddress && lendsOf(one) !== undefined;
  site.reboot(till);
  site.run(4_000);
  site.recording.length = 0;
  const upgrade = fallBack(site, till);
  site.run(8_000);
  const requests = site.recording.filter((one) =>
    one.from === till.vtepAddress && one.to === office.vtepAddress
  );
  upgrade();
  site.run(8_000);
  assert(messageOf(loansIn(site).at(-1)).hybridLends, "the office has heard of the upgrade");
  site.isBlocked = ({ from }) => from === till.vtepAddress;
  site.run(200);
  rotateAtOffice(scene);
  site.recording.length = 0;
  for (const request of requests) {
    site.deliver(request);
    site.run(200);
  }
  site.run(8_000);
  assert.deepEqual(brokenEpochs(scene), []);
  site.isBlocked = () => false;
  site.run(8_000);
  assert(site.talk(till, office));
});

Deno.test("hybrid loans: an upgraded lender offers nothing until the borrower has asked again", () => {
  const scene = afterWeekend(2);
  const { site, till, office } = scene;
  site.isBlocked = (one) => lendsOf(one) !== undefined;
  site.reboot(till);
  site.run(4_000);
  // Release 0.8.0 stores the request without the name in it.
  const { seedId: _, ...stored } = office.memory.statements.get(till.nodeId);
  office.memory.statements = new Map([[till.nodeId, stored]]);
  site.restartAgent(office);
  site.recording.length = 0;
  site.isBlocked = () => false;
  site.run(12_000);
  assert(site.talk(till, office));
  assert.deepEqual(brokenEpochs(scene), []);
});

Deno.test("hybrid loans: a borrower that falls back to 0.8.0 in the middle of a loan still reconnects", () => {
  const { site, till, office } = afterWeekend(2);
  site.isBlocked = (one) => lendsOf(one) !== undefined;
  site.reboot(till);
  site.run(4_000);
  assert(messageOf(loansIn(site).at(-1)).hybridLends);
  site.isBlocked = ({ from }) => from === office.vtepAddress;
  fallBack(site, till);
  site.run(3_500);
  site.isBlocked = () => false;
  site.run(12_000);
  assert(site.talk(till, office));
});
