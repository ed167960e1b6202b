import assert from "node:assert/strict";
import { createSocket, type Socket } from "node:dgram";
import { decodeBase64url, encodeBase32, encodeBase64url, equalBytes } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { checkCsr, createKeyAndCsr, verifyPeer } from "../../../lib/ca/mod.ts";
import type { JoinRequest } from "../../../model/mod.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { RejectedError } from "../mod.ts";
import { factsOf, reportOf, TestPlane, testRandom } from "../testing/plane.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const ABLE = { featureLevel: OWN_LEVEL, encryption: "ok" };

/** A host that answers probes, like one that joins. No other test uses its address. */
class Joiner implements AsyncDisposable {
  readonly address: string;
  readonly probe = testRandom.bytes(16);
  /** Where probes came from. */
  readonly senders: string[] = [];
  readonly #socket: Socket;
  readonly port: number;

  private constructor(address: string, socket: Socket) {
    this.address = address;
    this.#socket = socket;
    this.port = socket.address().port;
  }

  static async start(
    answer: (probe: Uint8Array) => Uint8Array | null = (probe) => probe,
    port = 0,
  ): Promise<Joiner> {
    const address = `127.77.${testRandom.below(256)}.${1 + testRandom.below(254)}`;
    const socket = createSocket("udp4");
    await new Promise<void>((resolve) => socket.bind(port, address, resolve));
    const joiner = new Joiner(address, socket);
    socket.on("message", (message: Uint8Array, sender) => {
      if (!equalBytes(message, joiner.probe)) return;
      joiner.senders.push(sender.address);
      const answered = answer(message);
      if (answered !== null) socket.send(answered, sender.port, sender.address, () => {});
    });
    return joiner;
  }

  request(secret: Uint8Array, changes: Partial<JoinRequest> = {}): JoinRequest {
    return {
      v: 1,
      secret: encodeBase32(secret),
      csr: encodeBase64url(createKeyAndCsr().csr),
      facts: factsOf("joiner", {
        controlAddress: `${this.address}:7443`,
        vtepAddress: this.address,
      }),
      probe: encodeBase64url(this.probe),
      nowMs: Date.now(),
      ...changes,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await new Promise<void>((resolve) => void this.#socket.close(() => resolve()));
  }
}

function refusal(code: string, text = /./): (error: unknown) => boolean {
  return (error) =>
    error instanceof RejectedError && error.code === code && text.test(error.message);
}

async function setUp(answer?: (probe: Uint8Array) => Uint8Array | null, facts = {}) {
  const joiner = await Joiner.start(answer);
  const cluster = await TestPlane.found({
    settings: { plainVxlanPort: joiner.port },
    facts: factsOf("first", { vtepAddress: "127.0.0.1", ...facts }),
  });
  return { joiner, cluster };
}

Deno.test("a host with a token that answers the probe becomes a member", sanitized, async () => {
  const { joiner, cluster } = await setUp();
  await using _ = joiner;
  await using __ = cluster;
  const { secret, id: tokenId } = await cluster.token();
  const request = joiner.request(secret);
  const reply = await cluster.plane.leader().join(request, joiner.address);
  const trust = { clusterId: reply.clusterId, roots: reply.roots.map(decodeBase64url) };
  const identity = verifyPeer(decodeBase64url(reply.certificate), trust, Date.now());
  assert.deepEqual([identity.id, identity.role], [reply.nodeId, "worker"]);
  const node = cluster.plane.state.nodes.get(reply.nodeId);
  assert.deepEqual(node?.facts, request.facts);
  assert.equal(node?.tokenId, tokenId);
  assert.deepEqual(reply.managers, [{
    keys: [checkCsr(cluster.key.csr).spkiHash],
    id: cluster.founded.nodeId,
    address: factsOf("").controlAddress,
  }]);
});

Deno.test(
  "a repeated join with the same token and key gets the same answer, and counts as one use",
  sanitized,
  async () => {
    const { joiner, cluster } = await setUp();
    await using _ = joiner;
    await using __ = cluster;
    const { secret, id } = await cluster.token();
    const request = joiner.request(secret);
    const first = await cluster.plane.leader().join(request, joiner.address);
    const again = await cluster.plane.leader().join(request, joiner.address);
    assert.equal(again.nodeId, first.nodeId);
    assert.equal(again.certificate, first.certificate);
    assert.equal(cluster.plane.state.tokens.get(id)?.usesLeft, 0);
    assert.equal(cluster.plane.state.nodes.size, 2);
    const another = joiner.request(secret, {
      facts: { ...request.facts, hostname: "another" },
    });
    await assert.rejects(
      cluster.plane.leader().join(another, joiner.address),
      refusal("token-used-up"),
    );
  },
);

Deno.test("no host can join with an unknown or an expired token", sanitized, async () => {
  const joiner = await Joiner.start();
  await using _ = joiner;
  const clock = new HandClock();
  await using cluster = await TestPlane.found({
    clock,
    settings: { plainVxlanPort: joiner.port },
  });
  const guess = joiner.request(testRandom.bytes(16));
  await assert.rejects(
    cluster.plane.leader().join(guess, joiner.address),
    refusal("token-unknown"),
  );
  for (const secret of ["", "not base32!"]) {
    await assert.rejects(
      cluster.plane.leader().join({ ...guess, secret }, joiner.address),
      (error) => error instanceof RejectedError && error.code !== "clock-skewed",
    );
  }
  const { secret } = await cluster.token({ lifetimeMs: 60_000 });
  clock.jump(60_000);
  const late = joiner.request(secret, { nowMs: clock.nowMs() });
  await assert.rejects(cluster.plane.leader().join(late, joiner.address), refusal("token-expired"));
  assert.deepEqual(joiner.senders, []);
  assert.equal(cluster.plane.state.nodes.size, 1);
});

Deno.test("clocks may differ by at most five minutes", sanitized, async () => {
  const { joiner, cluster } = await setUp();
  await using _ = joiner;
  await using __ = cluster;
  const { secret } = await cluster.token();
  const skewed: [number, RegExp][] = [
    [86_400_000, /24 hours ahead/],
    [-360_000, /6 minutes behind/],
  ];
  for (const [offMs, text] of skewed) {
    const request = joiner.request(secret, { nowMs: Date.now() + offMs });
    await assert.rejects(
      cluster.plane.leader().join(request, joiner.address),
      refusal("clock-skewed", text),
    );
  }
  await cluster.plane.leader().join(
    joiner.request(secret, { nowMs: Date.now() + 240_000 }),
    joiner.address,
  );
});

Deno.test("a host that cannot be reached learns at which address", sanitized, async () => {
  const silent = await setUp(() => null);
  await using _ = silent.joiner;
  await using __ = silent.cluster;
  const { secret } = await silent.cluster.token();
  const request = await silent.joiner.request(secret);
  const expected = new RegExp(silent.joiner.address.replaceAll(".", "\\."));
  await assert.rejects(
    silent.cluster.plane.leader().join(request, silent.joiner.address),
    refusal("address-unreachable", expected),
  );
  assert.equal(silent.cluster.plane.state.nodes.size, 1);
});

Deno.test("an answer that differs from the probe does not count", sanitized, async () => {
  const { joiner, cluster } = await setUp(() => new Uint8Array(16));
  await using _ = joiner;
  await using __ = cluster;
  const { secret } = await cluster.token();
  const request = joiner.request(secret);
  await assert.rejects(
    cluster.plane.leader().join(request, joiner.address),
    refusal("address-unreachable"),
  );
});

Deno.test("each address is probed, and a lost packet is sent again", sanitized, async () => {
  let heard = 0;
  const { joiner, cluster } = await setUp((probe) => ++heard === 1 ? null : probe);
  await using _ = joiner;
  await using __ = cluster;
  const { secret } = await cluster.token();
  const request = joiner.request(secret);
  // Nothing answers at the control address.
  const facts = { ...request.facts, controlAddress: "127.78.0.1:7443" };
  await assert.rejects(
    cluster.plane.leader().join({ ...request, facts }, joiner.address),
    refusal("address-unreachable", /127\.78\.0\.1 /),
  );
  heard = 0;
  await cluster.plane.leader().join(request, joiner.address);
  // A late answer lets a third probe leave.
  assert.ok(heard >= 2, `${heard} probes`);
});

Deno.test(
  "a host is probed from the address from which packets of the overlay will come",
  sanitized,
  async () => {
    await using joiner = await Joiner.start();
    await using cluster = await TestPlane.found({
      settings: { plainVxlanPort: joiner.port },
      facts: factsOf("first", { vtepAddress: "127.79.0.1" }),
    });
    const { secret } = await cluster.token();
    await cluster.plane.leader().join(joiner.request(secret), joiner.address);
    assert.deepEqual([...new Set(joiner.senders)].sort(), ["127.0.0.1", "127.79.0.1"]);
  },
);

Deno.test("an invalid request is refused before any address is probed", sanitized, async () => {
  let heard = 0;
  const { joiner, cluster } = await setUp((probe) => {
    heard++;
    return probe;
  });
  await using _ = joiner;
  await using __ = cluster;
  const { secret } = await cluster.token();
  const good = joiner.request(secret);
  const bad: [Partial<JoinRequest>, string, string][] = [
    [{ csr: "AAAA" }, "csr-rejected", "/csr"],
    [{ probe: "" }, "invalid-value", "/probe"],
    [{ probe: "AAAA" }, "invalid-value", "/probe"],
    [{ facts: { ...good.facts, vtepAddress: "host.example" } }, "invalid-value", "/facts"],
    [{ secret: "a1" }, "invalid-value", "/secret"],
  ];
  for (const [changes, code, field] of bad) {
    await assert.rejects(
      cluster.plane.leader().join({ ...good, ...changes }, joiner.address),
      (error) => {
        assert(error instanceof RejectedError);
        assert.deepEqual([error.code, error.field], [code, field]);
        return true;
      },
    );
  }
  assert.equal(heard, 0);
  assert.equal(cluster.plane.state.nodes.size, 1);
});

Deno.test(
  "a token's labels are trusted, and a host can neither change them nor add to them",
  sanitized,
  async () => {
    const { joiner, cluster } = await setUp(undefined, ABLE);
    await using _ = joiner;
    await using __ = cluster;
    const { secret } = await cluster.token({ labels: { role: "till" } });
    const join = (labels: Record<string, string>) =>
      cluster.plane.leader().join(joiner.request(secret, { labels }), joiner.address);
    await assert.rejects(
      join({ role: "vault" }),
      refusal("invalid-value", /The token sets the label "role"/),
    );
    const node = cluster.plane.state.nodes.get((await join({ tier: "db" })).nodeId);
    assert.deepEqual([node?.labels, node?.claimedLabels], [{ role: "till", tier: "db" }, ["tier"]]);
  },
);

Deno.test(
  "a token's site is the only one for its hosts, and replaces no proof",
  sanitized,
  async () => {
    const { joiner, cluster } = await setUp(() => null, ABLE);
    await using _ = joiner;
    await using __ = cluster;
    const join = async (site: string, asked: Partial<JoinRequest>) =>
      cluster.plane.leader().join(
        joiner.request((await cluster.token({ site })).secret, asked),
        joiner.address,
      );
    for (const asked of [{}, { site: "default" }, { newSite: true }]) {
      await assert.rejects(join("shop", asked), refusal("invalid-value", /--site shop$/));
    }
    await assert.rejects(join("default", { site: "default" }), refusal("address-unreachable"));
    const facts = factsOf("till", ABLE);
    assert.equal((await join("shop", { site: "shop", facts })).site, "shop");
  },
);

/** A cluster whose site `shop` has these hosts, which have just reported, and a spare with a token for the first. */
async function shopOf(...hostnames: readonly string[]) {
  const clock = new HandClock();
  const cluster = await TestPlane.found({ clock, facts: factsOf("first", ABLE) });
  const leader = cluster.plane.leader();
  const members = [];
  for (const [at, hostname] of hostnames.entries()) {
    const facts = { ...ABLE, vtepAddress: `10.7.0.${at + 1}` };
    const member = await cluster.member(hostname, "worker", facts, { site: "shop" });
    await leader.report(member.id, reportOf(member.facts));
    members.push(member);
  }
  const { secret } = await cluster.token({ replacesNode: members[0].id });
  const facts = factsOf("spare", { ...ABLE, vtepAddress: "10.7.0.9" });
  const request = {
    ...{ v: 1, secret: encodeBase32(secret), csr: encodeBase64url(createKeyAndCsr().csr) },
    ...{ facts, probe: encodeBase64url(testRandom.bytes(16)), nowMs: clock.nowMs() },
  };
  const join = (place = { site: "shop" }) => leader.join({ ...request, ...place }, "192.0.2.9");
  return { cluster, leader, clock, facts, join };
}

Deno.test("a spare replaces a silent worker, and keeps its name", sanitized, async () => {
  const { cluster, leader, clock, facts, join } = await shopOf("box7");
  await using _ = cluster;
  await assert.rejects(join({}), refusal("invalid-value", /--site shop$/));
  await assert.rejects(join(), refusal("node-exists", /box7, which may still be alive/));
  clock.pass(30_000);
  const { nodeId } = await join();
  assert.equal((await join()).nodeId, nodeId);
  const nameAfter = async (hostname: string, number: number) => {
    await leader.report(nodeId, reportOf({ ...facts, hostname }, { number }));
    return cluster.plane.state.nodes.get(nodeId)?.facts.hostname;
  };
  assert.equal(await nameAfter("spare", 1), "box7");
  assert.equal(await nameAfter("renamed", 2), "renamed");
  assert.equal(cluster.plane.state.nodes.size, 2);
});

Deno.test("a spare has to prove its place to the other hosts of the site", sanitized, async () => {
  const { cluster, clock, join } = await shopOf("box7", "till7");
  await using _ = cluster;
  clock.pass(30_000);
  await assert.rejects(join(), /No host in the site shop has confirmed.* --replace NODE/);
});

Deno.test(
  "a host that waits costs no entry, chooses no site, and gets its certificate after the approval",
  sanitized,
  async () => {
    const { joiner, cluster } = await setUp(undefined, ABLE);
    await using _ = joiner;
    await using __ = cluster;
    const { secret } = await cluster.token({ isSpoke: true, needsApproval: true, uses: 1 });
    const first = joiner.request(secret);
    const request = { ...first, facts: { ...first.facts, ...ABLE } };
    const leader = cluster.plane.leader();
    const join = (more) => leader.join({ ...request, ...more }, `${joiner.address}:5000`);
    const { commitIndex } = cluster.store.status();
    await assert.rejects(join({ site: "shop7" }), refusal("invalid-value", /a separate spoke/));
    const { details: { tokenSite: site } } = await join({}).catch((error) => error);
    await assert.rejects(join({ site }), refusal("approval-needed"));
    assert.equal(cluster.store.status().commitIndex, commitIndex);
    const [{ fingerprint }] = leader.peek().waiting();
    const origin = cluster.origin();
    const outcome = await leader.approve(origin, { fingerprint, labels: { role: "shop" } });
    assert.deepEqual(await leader.approve(origin, { fingerprint }), outcome);
    const reply = await join({});
    const { isSpoke, labels, claimedLabels } = cluster.plane.state.nodes.get(reply.nodeId);
    assert.deepEqual([reply.site, isSpoke, labels, claimedLabels], [
      site,
      true,
      { role: "shop" },
      undefined,
    ]);
    await assert.rejects(join({ csr: joiner.request(secret).csr }), refusal("token-used-up"));
  },
);

Deno.test(
  "an operator approves a site's first host, and no request adds a second",
  sanitized,
  async () => {
    const { joiner, cluster } = await setUp(undefined, ABLE);
    await using _ = joiner;
    await using __ = cluster;
    const site = "shop7";
    const { secret } = await cluster.token({ isSpoke: true, needsApproval: true, site, uses: 2 });
    const leader = cluster.plane.leader();
    for (const last of [1, 2]) {
      const address = `127.78.0.${last}`;
      const facts = factsOf(`box${last}`, {
        ...ABLE,
        vtepAddress: address,
        controlAddress: `${address}:7443`,
      });
      await assert.rejects(
        leader.join(joiner.request(secret, { site, facts }), `${address}:5000`),
        refusal("approval-needed"),
      );
    }
    const [first, second] = leader.peek().waiting();
    const principal = { kind: "operator", role: "operator", id: cluster.plane.newId() };
    const approve = ({ fingerprint }, body, origin = { ...cluster.origin(), principal }) =>
      leader.approve(origin, { fingerprint, ...body })
        .then((outcome) => outcome.ok ? "ok" : outcome.rejection.code, ({ code }) => code);

    const origin = { ...cluster.origin(), principal };
    assert.deepEqual(
      await Promise.all([approve(first, { newSite: true }, origin), approve(second, {})]),
      ["ok", "unavailable"],
    );
    assert.equal(
      await approve(first, { newSite: true }, origin),
      "ok",
      "a retry gets the same answer",
    );
    for (const body of [{ newSite: true }, {}, { newSite: false }, { site }]) {
      assert.equal(await approve(second, body), "not-permitted", JSON.stringify(body));
    }
    assert.equal(await approve(second, { site, newSite: true }), "name-taken");
    assert.equal(await approve(second, { newSite: true }, cluster.origin()), "name-taken");
    assert.equal(cluster.plane.state.siteMembers.get(site).size, 1);
  },
);

const YEAR_MS = 365 * 24 * 3_600_000;

/** A cluster that has approved a box, which has not fetched its certificate yet. */
async function approvedBox(featureLevel = OWN_LEVEL) {
  const clock = new HandClock();
  const cluster = await TestPlane.found({
    clock,
    facts: factsOf("first", { ...ABLE, featureLevel }),
  });
  const leader = cluster.plane.leader();
  const { secret } = await cluster.token({ isSpoke: true, needsApproval: true, site: "shop7" });
  await using joiner = await Joiner.start();
  const request = joiner.request(secret, { site: "shop7" });
  const facts = { ...request.facts, ...ABLE };
  const join = () =>
    leader.join({ ...request, facts, nowMs: clock.nowMs() }, `${joiner.address}:5000`);
  await assert.rejects(join(), refusal("approval-needed"));
  const [{ fingerprint }] = leader.peek().waiting();
  const { value: { id } } = await leader.approve(cluster.origin(), { fingerprint });
  return { clock, cluster, leader, id, join };
}

Deno.test("an approved box joins after a year on a shelf, and after a root rotation", async () => {
  const { clock, cluster, leader, id, join } = await approvedBox();
  await using _ = cluster;
  for (
    const change of [() => clock.jump(YEAR_MS), () => leader.rotateRoot(cluster.origin(), null)]
  ) {
    await change();
    const { certificate, clusterId, roots: [root] } = await join();
    const trust = { clusterId, roots: [decodeBase64url(root)] };
    assert.equal(verifyPeer(decodeBase64url(certificate), trust, clock.nowMs()).id, id);
    assert.equal((await join()).certificate, certificate, "a retry gets the same answer");
  }
});

Deno.test("a replayed join does not revive a key that the host has replaced", async () => {
  const { clock, cluster, leader, id, join } = await approvedBox();
  await using _ = cluster;
  const { certificate } = await join();
  const csr = encodeBase64url(createKeyAndCsr().csr);
  await leader.certify({ kind: "recovering", id }, { v: 1, csr, nowMs: clock.nowMs() });
  clock.jump(YEAR_MS);
  assert.equal((await join()).certificate, certificate);
});

Deno.test("below level 13, a box with an expired certificate is told what to do", async () => {
  const { clock, cluster, join } = await approvedBox(12);
  await using _ = cluster;
  clock.jump(YEAR_MS);
  await assert.rejects(join(), refusal("node-exists", /Upgrade all managers/));
});
