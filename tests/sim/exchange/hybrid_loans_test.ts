/** Loans resist an attacker who can break X25519, and nobody on the wire can force the form that does not. */
import assert from "node:assert/strict";
import { decodeBase64url, encodeBase64url, SecretBytes } from "../../../src/base/mod.ts";
import { MAX_MISSED_EPOCHS } from "../../../src/host/offline/keys/loan_secrets.ts";
import { encodeMessage } from "../../../src/host/offline/keys/message.ts";
import { agreeKey, keyContext, maskSecret } from "../../../src/lib/esp/mod.ts";
import { NETWORK } from "./leader.ts";
import { afterWeekend, epochTo, lendsOf, loansIn, messageOf, rewrite } from "./weekend.ts";

/** The epochs that someone with both private boot keys, and perhaps a loan secret, finds in the office's loans to the till. */
function brokenEpochs({ site, till, office }, known = null) {
  const loanSecret = known && new SecretBytes(decodeBase64url(known));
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
    const guess = maskSecret(decodeBase64url(secret), { agreed, loanSecret }, context);
    return site.leader.epochs.some((one) => one.secret === encodeBase64url(guess));
  });
  return [...new Set(found.map(({ epoch }) => epoch))];
}

/** Removes these names of loan secrets from what a host has stored, as if it had last heard of a leader under an older release. */
function forgetSecrets(site, host, fields = ["loanSecrets", "loanChainId"]) {
  const without = (projection) =>
    Object.fromEntries(Object.entries(projection).filter(([field]) => !fields.includes(field)));
  host.disk = without(host.disk);
  host.memory.projection = without(host.memory.projection);
  site.restartAgent(host);
}

/** The fields of a message that older releases neither write nor read. */
const UNKNOWN_TO = {
  "0.9.0": { chainId: undefined, chainedLends: undefined },
  "0.8.0": {
    chainId: undefined,
    chainedLends: undefined,
    seedId: undefined,
    hybridLends: undefined,
  },
};

/** Makes a host behave like an older release on the wire, until the result is called. */
function fallBack(site, host, release = "0.8.0") {
  let isOld = true;
  rewrite(site, host, (message) => isOld ? { ...message, ...UNKNOWN_TO[release] } : message);
  const deliver = site.deliver.bind(site);
  site.deliver = (datagram) => {
    if (!isOld || datagram.to !== host.vtepAddress) return deliver(datagram);
    const { signer, projection } = site.hosts.find((one) => one.vtepAddress === datagram.from);
    const read = { ...messageOf(datagram), ...UNKNOWN_TO[release] };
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
    assert.deepEqual([scene.till.classicalLoans, scene.office.classicalLoans], [[], []]);
  }
});

/** Whether both hosts have derived all their common SAs from the same secret. */
function haveSameKeys({ till, office }) {
  const common = [...till.memory.secrets].filter(([context]) => office.memory.secrets.has(context));
  return common.length > 0 &&
    common.every(([context, secret]) => secret.equals(office.memory.secrets.get(context)));
}

Deno.test("hybrid loans: only the lent epoch's loan secret opens a loan, and no later one", () => {
  const scene = afterWeekend(9);
  const { site, till } = scene;
  site.reboot(till);
  site.run(4_000);
  assert(haveSameKeys(scene));
  assert.deepEqual(brokenEpochs(scene, site.leader.loanSecret), [10]);
  site.leader.rotate();
  assert.deepEqual(brokenEpochs(scene, site.leader.loanSecret), []);
  assert.deepEqual(brokenEpochs(scene, site.leader.loanSecrets.secrets[0].secret), []);
});

Deno.test("hybrid loans: a pair in which one host has no chain uses the static secret", () => {
  const changes = [
    ({ site, till }) => forgetSecrets(site, till, ["loanChainId"]),
    ({ site, office }) => forgetSecrets(site, office, ["loanChainId"]),
    ({ site, till }) => fallBack(site, till, "0.9.0"),
    ({ site, office }) => fallBack(site, office, "0.9.0"),
  ];
  for (const change of changes) {
    const scene = afterWeekend(2);
    change(scene);
    scene.site.reboot(scene.till);
    scene.site.run(8_000);
    assert(scene.site.talk(scene.till, scene.office) && haveSameKeys(scene), `${change}`);
    assert.deepEqual(brokenEpochs(scene), []);
    assert.deepEqual(brokenEpochs(scene, scene.site.leader.loanSecrets.secrets[0].secret), [3]);
  }
});

Deno.test("hybrid loans: hosts with loan secrets but no common one lend nothing", () => {
  const retired = ({ site }) =>
    site.leader.loanSecrets = { ...site.leader.loanSecrets, secrets: [] };
  const scenes = [afterWeekend(2, retired), afterWeekend(2)];
  fallBack(scenes[0].site, scenes[0].till, "0.9.0");
  const { till } = scenes[1];
  const other = "o".repeat(25) + "a";
  till.disk = { ...till.disk, loanChainId: other, loanSecrets: { seedId: other, secrets: [] } };
  for (const { site, till, office } of scenes) {
    site.reboot(till);
    site.run(8_000);
    assert(office.exchange.statements.get(till.nodeId).behind, "the till has asked for a loan");
    assert.deepEqual(loansIn(site), []);
    assert.equal(epochTo(till, office), undefined);
  }
});

Deno.test("hybrid loans: a borrower advances its chain by a limited number of epochs", () => {
  for (const [missed, isTaken] of [[MAX_MISSED_EPOCHS, true], [MAX_MISSED_EPOCHS + 1, false]]) {
    const { site, till, office } = afterWeekend(2);
    rewrite(site, office, ({ chainedLends: loans, ...message }) => ({
      ...message,
      chainedLends: loans && { [NETWORK]: { ...loans[NETWORK], epoch: 1 + missed } },
    }));
    site.reboot(till);
    site.run(4_000);
    assert.equal("borrowed" in till.exchange.statements.get(office.nodeId), isTaken);
  }
});

Deno.test("hybrid loans: a host without loan secrets still reconnects, under X25519 alone, and both log that", () => {
  const changes = [
    ({ site, till }) => forgetSecrets(site, till),
    ({ site, office }) => forgetSecrets(site, office),
    ({ site, till }) => fallBack(site, till),
  ];
  for (const change of changes) {
    const scene = afterWeekend(2);
    change(scene);
    scene.site.reboot(scene.till);
    scene.site.run(8_000);
    assert(scene.site.talk(scene.till, scene.office), `${change}`);
    assert.deepEqual(brokenEpochs(scene), [3]);
    assert.deepEqual(scene.till.classicalLoans, [3]);
    assert(scene.office.classicalLoans.includes(3));
  }
});

Deno.test("hybrid loans: a borrower ignores a loan under secrets that it does not have", () => {
  const { site, till, office } = afterWeekend(2);
  rewrite(site, office, (message) => ({ ...message, chainId: "o".repeat(25) + "a" }));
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

Deno.test("hybrid loans: the disk gains the chain and loses the static secrets at once", () => {
  const { site, till } = afterWeekend(0, ({ site, till }) => {
    site.leader.members.get(till.nodeId).isStatic = true;
    site.linked.add(till);
    site.run(500);
    till.writeDisk();
    site.leader.members.get(till.nodeId).isStatic = false;
    site.run(500);
    assert.equal(till.disk.networks[0].encryption.epochs[0].loanSecret, site.leader.loanSecret);
    site.leader.loanSecrets = { ...site.leader.loanSecrets, secrets: [] };
    site.run(500);
  });
  assert.deepEqual(till.disk.loanSecrets, site.leader.loanSecrets);
});

for (const release of ["0.8.0", "0.9.0"]) {
  /** What opens a loan in the form of that release, beside the boot keys. */
  const weakSecretOf = ({ leader }) =>
    release === "0.9.0" ? leader.loanSecrets.secrets[0].secret : null;

  Deno.test(`hybrid loans: replaying requests from before an upgrade from ${release} does not force the old form`, () => {
    const scene = afterWeekend(2);
    const { site, till, office } = scene;
    site.isBlocked = (one) => one.to === till.vtepAddress && lendsOf(one) !== undefined;
    site.reboot(till);
    site.run(4_000);
    site.recording.length = 0;
    const upgrade = fallBack(site, till, release);
    site.run(8_000);
    const requests = site.recording.filter((one) =>
      one.from === till.vtepAddress && one.to === office.vtepAddress
    );
    upgrade();
    site.run(8_000);
    assert(messageOf(loansIn(site).at(-1)).chainedLends, "the office has heard of the upgrade");
    site.isBlocked = ({ from }) => from === till.vtepAddress;
    site.run(200);
    rotateAtOffice(scene);
    site.recording.length = 0;
    for (const request of requests) {
      site.deliver(request);
      site.run(200);
    }
    site.run(8_000);
    assert.deepEqual(brokenEpochs(scene, weakSecretOf(site)), []);
    site.isBlocked = () => false;
    site.run(8_000);
    assert(site.talk(till, office));
  });

  Deno.test(`hybrid loans: a lender that was upgraded from ${release} offers nothing until the borrower has asked again`, () => {
    const scene = afterWeekend(2);
    const { site, till, office } = scene;
    site.isBlocked = (one) => lendsOf(one) !== undefined;
    site.reboot(till);
    site.run(4_000);
    // That release stores the request without the names that it does not know.
    const stored = { ...office.memory.statements.get(till.nodeId), ...UNKNOWN_TO[release] };
    office.memory.statements = new Map([[till.nodeId, stored]]);
    site.restartAgent(office);
    site.recording.length = 0;
    site.isBlocked = () => false;
    site.run(12_000);
    assert(site.talk(till, office));
    assert.deepEqual(brokenEpochs(scene, weakSecretOf(site)), []);
  });

  Deno.test(`hybrid loans: a borrower that falls back to ${release} in the middle of a loan still reconnects`, () => {
    const scene = afterWeekend(2);
    const { site, till, office } = scene;
    site.isBlocked = (one) => lendsOf(one) !== undefined;
    site.reboot(till);
    site.run(4_000);
    assert(messageOf(loansIn(site).at(-1)).chainedLends);
    site.isBlocked = ({ from }) => from === office.vtepAddress;
    fallBack(site, till, release);
    site.run(3_500);
    site.isBlocked = () => false;
    site.run(12_000);
    assert(site.talk(till, office) && haveSameKeys(scene));
  });
}
