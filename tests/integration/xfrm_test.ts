// needs: root netns esp
import assert from "node:assert/strict";
import { Cidr, encodeHex, IpAddress } from "../../src/base/mod.ts";
import {
  addPolicy,
  addSa,
  decodeXfrmNotifications,
  deletePolicy,
  deleteSa,
  dumpPolicies,
  dumpSas,
  formatSpi,
  getPolicy,
  getReplayState,
  getSa,
  type NewPolicy,
  type NewSa,
  parseXfrmStat,
  replacePolicy,
  setReplayState,
  TableDigest,
  updateLarvalSa,
  XFRMNLGRP_ACQUIRE,
  XFRMNLGRP_EXPIRE,
  XFRMNLGRP_POLICY,
  XFRMNLGRP_SA,
  type XfrmNotification,
} from "../../src/lib/netlink/mod.ts";
import {
  countPolicies,
  countSas,
  flushPolicies,
  flushSas,
} from "../../src/lib/netlink/testing/xfrm.ts";
import { Watcher } from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { NO_REPLY } from "../lab/traffic/pinger.ts";
import {
  address,
  assertPrinted,
  between,
  Host,
  ofPort,
  Pair,
  ping,
  policy,
  PORT,
  protect,
  refusedWith,
  sa,
  secret,
  spiOf,
  whole,
} from "./xfrm_pair.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "iproute2 shows an SA as it was requested, and we read the same back",
  sanitized,
  async () => {
    using host = new Host();
    for (const family of [4, 6] as const) {
      const selector = ofPort(family, 0);
      const made: NewSa = {
        ...sa(family, 0, spiOf(0)),
        selector,
        lifetimes: { softBytes: 2n ** 46n },
      };
      host.xfrm.request(addSa(made));
      assert.throws(() => host.xfrm.request(addSa(made)), refusedWith("EEXIST"));
      const text = await host.run("ip", "-s", "-d", "xfrm", "state", "list");
      const { source, destination } = made;
      assertPrinted(
        text,
        `src ${source} dst ${destination} proto esp spi 0x20010001(536936449) ` +
          "reqid 1095172097(0x41470001) mode transport",
        "replay-window 0 seq 0x00000000 flag esn",
        "aead rfc4106(gcm(aes)) 0x" + "01".repeat(36) + " (288 bits) 128",
        "replay_window 1024, bitmap-length 32",
        `sel src ${selector.source} dst ${selector.destination} proto udp sport ${PORT} dport ${PORT}`,
        "limit: soft 70368744177664(bytes), hard (INF)(bytes)",
        "limit: soft (INF)(packets), hard (INF)(packets)",
        "expire add: soft 0(sec), hard 0(sec)",
      );
      const [observed] = host.xfrm.dump(dumpSas());
      assert.ok(observed !== undefined);
      assert.deepEqual(host.xfrm.get(getSa(made)), observed);
      assert.deepEqual(observed.selector, selector);
      assert.deepEqual(observed.aead, { name: "rfc4106(gcm(aes))", keyBits: 288, icvBits: 128 });
      assert.equal(observed.lifetimes.softBytes, 2n ** 46n);
      assert.equal(observed.lifetimes.hardAddSeconds, null);
      assert.equal(observed.larval, false);
      assert.equal(host.xfrm.get(countSas()), 1);
      host.xfrm.request(deleteSa(observed));
      assert.throws(() => host.xfrm.get(getSa(made)), refusedWith("ESRCH"));
    }
    host.xfrm.request(flushSas());
    assert.deepEqual(host.xfrm.dump(dumpSas()), []);
  },
);

Deno.test(
  "iproute2 shows a policy as it was requested, and we read the same back",
  sanitized,
  async () => {
    using host = new Host();
    for (const family of [4, 6] as const) {
      const selector = ofPort(family, 0);
      const out: NewPolicy = { ...policy(family, 0, 0, spiOf(0)), selector };
      const any = Cidr.containing(address(family, 0), 0);
      const block: NewPolicy = {
        direction: "in",
        selector: { ...selector, source: any, destination: any, sourcePort: null },
        priority: 1000,
        action: "block",
      };
      assert.deepEqual(host.xfrm.batch([addPolicy(out), addPolicy(block)]), [null, null]);
      assert.throws(() => host.xfrm.request(addPolicy(out)), refusedWith("EEXIST"));
      const text = await host.run("ip", "-s", "xfrm", "policy", "list");
      assertPrinted(
        text,
        `src ${selector.source} dst ${selector.destination} proto udp sport ${PORT} dport ${PORT}`,
        "dir out action allow index",
        "priority 100 ptype main share any flag icmp (",
        `tmpl src ${address(family, 0)} dst ${address(family, 1)} proto esp spi ` +
          "0x20010001(536936449) reqid 1095172097(0x41470001) mode transport level required",
        `src ${any} dst ${any} proto udp dport ${PORT} uid 0 dir in action block index`,
        "priority 1000 ptype main",
      );
      assert.deepEqual(host.xfrm.get(countPolicies()), { in: 1, out: 1, fwd: 0, ofSockets: 0 });
      const observed = host.xfrm.dump(dumpPolicies());
      const outbound = observed.find(({ direction }) => direction === "out");
      assert.ok(outbound !== undefined);
      assert.deepEqual(host.xfrm.get(getPolicy(out)), outbound);
      assert.deepEqual(outbound.selector, selector);
      assert.equal(outbound.icmp, true);
      assert.equal(outbound.templates[0]?.spi, spiOf(0));

      // A different SPI in the template replaces the policy, and does not add a second one.
      host.xfrm.request(replacePolicy({ ...out, ...policyTo(out, 0x40010001) }));
      const replaced = host.xfrm.get(getPolicy({ direction: "out", index: outbound.index }));
      assert.equal(replaced.templates[0]?.spi, 0x40010001);
      assert.equal(host.xfrm.dump(dumpPolicies()).length, 2);
      assert.deepEqual(host.xfrm.batch(observed.map(deletePolicy)), [null, null]);
      assert.throws(() => host.xfrm.get(getPolicy(out)), refusedWith("ENOENT"));
    }
    host.xfrm.request(flushPolicies());
    assert.deepEqual(host.xfrm.dump(dumpPolicies()), []);
  },
);

function policyTo({ templates = [] }: NewPolicy, spi: number): Pick<NewPolicy, "templates"> {
  return { templates: templates.map((template) => ({ ...template, spi })) };
}

Deno.test(
  "packets after the first do not change the digest of a table, and every other change does",
  sanitized,
  async () => {
    using pair = new Pair();
    protect(pair, 4);
    // Newer kernels add `XFRMA_LASTUSED` to an SA with its first packet. The agent then reads the table once more.
    await ping(pair, 4, 1);
    const noPause = () => Promise.resolve();
    const [{ xfrm }] = pair.hosts;
    const sas = new TableDigest();
    const policies = new TableDigest();
    await xfrm.dumpNoting(dumpSas(), sas, noPause);
    await xfrm.dumpNoting(dumpPolicies(), policies, noPause);
    const areAsNoted = async () => [
      await xfrm.isAsNoted(dumpSas(), sas, noPause),
      await xfrm.isAsNoted(dumpPolicies(), policies, noPause),
    ];
    await ping(pair, 4, 5);
    const outbound = sa(4, 0, spiOf(0));
    assert.equal(xfrm.get(getSa(outbound)).use.packets, 6n);
    assert.deepEqual(await areAsNoted(), [true, true]);
    const held = policy(4, 0, 0, spiOf(0));
    xfrm.request(replacePolicy({ ...held, ...policyTo(held, spiOf(1)) }));
    assert.deepEqual(await areAsNoted(), [true, false]);
    xfrm.request(deleteSa(outbound));
    xfrm.request(addSa({ ...outbound, aead: { ...outbound.aead, key: secret(7) } }));
    assert.deepEqual(await areAsNoted(), [false, false]);
  },
);

Deno.test("packets between two hosts use the SAs, which count them", sanitized, async () => {
  for (const family of [4, 6] as const) {
    using pair = new Pair();
    protect(pair, family);
    await ping(pair, family, 5);
    for (const { xfrm } of pair.hosts) {
      for (const from of [0, 1] as const) {
        const { use, refused } = xfrm.get(getSa(sa(family, from, spiOf(from))));
        assert.equal(use.packets, 5n);
        assert.ok(use.bytes >= 5n * 64n);
        assert.notEqual(use.usedSeconds, null);
        assert.deepEqual(refused, { late: 0, replayed: 0, integrity: 0 });
      }
    }
  }
});

Deno.test("sequence numbers cross 2³²", sanitized, async () => {
  using pair = new Pair();
  protect(pair, 4);
  await ping(pair, 4, 1);
  const near = 2n ** 32n - 3n;
  for (const self of [0, 1] as const) {
    for (const from of [0, 1] as const) {
      const target = { destination: address(4, from === 0 ? 1 : 0), spi: spiOf(from) };
      const { replay } = pair.hosts[self].xfrm.get(getReplayState(target));
      assert.deepEqual(
        replay,
        from === self
          ? { inbound: 0n, outbound: 1n, windowPackets: 1024 }
          : { inbound: 1n, outbound: 0n, windowPackets: 1024 },
      );
      const state = from === self
        ? { inbound: 0n, outbound: near }
        : { inbound: near, outbound: 0n };
      pair.hosts[self].xfrm.request(setReplayState(target, { ...state, windowPackets: 1024 }));
    }
  }
  const printed = await pair.hosts[0].run("ip", "-d", "xfrm", "state", "list");
  assertPrinted(printed, "seq-hi 0x0, seq 0x0, oseq-hi 0x0, oseq 0xfffffffd");
  await ping(pair, 4, 8);
  const target = { destination: address(4, 1), spi: spiOf(0) };
  for (const [host, way] of [[pair.hosts[0], "outbound"], [pair.hosts[1], "inbound"]] as const) {
    assert.equal(host.xfrm.get(getReplayState(target)).replay?.[way], near + 8n);
  }
  // Numbers below the window count as seen, so packets of a sender that was set back are refused as replays.
  pair.hosts[0].xfrm.request(
    setReplayState(target, { inbound: 0n, outbound: near, windowPackets: 1024 }),
  );
  await assert.rejects(
    pair.hosts[0].run("ping", "-q", "-c", "1", "-W", "1", `${address(4, 1)}`),
    NO_REPLY,
  );
  const { refused } = pair.hosts[1].xfrm.get(getSa({ ...target, source: address(4, 0) }));
  assert.deepEqual(refused, { late: 0, replayed: 1, integrity: 0 });
});

Deno.test("an update succeeds, and keeps the key", sanitized, async () => {
  using host = new Host();
  const made = sa(4, 0, spiOf(0));
  host.xfrm.request(addSa(made));
  host.xfrm.request(updateLarvalSa({ ...made, aead: { ...made.aead, key: secret(0xee) } }));
  const text = await host.run("ip", "xfrm", "state", "list");
  assertPrinted(text, `0x${encodeHex(made.aead.key.reveal())}`);
  assert.ok(!text.includes("eeee"));
});

/** Receives the notifications of a namespace. */
class Listener implements AsyncDisposable {
  readonly received: XfrmNotification[] = [];
  readonly #watcher = new Watcher();

  constructor({ namespace }: Host, groups: readonly number[]) {
    this.#watcher.subscribe({ family: "xfrm", namespace, groups, namespaces: "own" }, {
      onDatagram: (datagram) => void this.received.push(...decodeXfrmNotifications(datagram)),
      onOverrun: () => assert.fail("notifications were lost"),
    });
  }

  /** Waits for a notification that matches. */
  async until(found: (notification: XfrmNotification) => boolean): Promise<void> {
    await waitFor("the notification", () => this.received.some(found));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#watcher.close();
  }
}

Deno.test(
  "with an ACQUIRE listener the kernel makes larval SAs, which an update completes",
  sanitized,
  async () => {
    using pair = new Pair();
    const [one] = pair.hosts;
    await using listener = new Listener(one, [XFRMNLGRP_ACQUIRE]);
    one.xfrm.request(addPolicy(policy(4, 0, 0, spiOf(0))));
    await assert.rejects(one.run("ping", "-q", "-c", "1", "-W", "1", `${address(4, 1)}`), NO_REPLY);
    await listener.until(({ kind }) => kind === "acquire");
    const [first] = listener.received;
    assert.ok(first?.kind === "acquire");
    const { acquire } = first;
    assert.equal(acquire.spi, spiOf(0));
    assert.equal(String(acquire.destination), String(address(4, 1)));
    assert.equal(acquire.policy?.priority, 100);
    const made = sa(4, 0, spiOf(0));
    const [larval] = one.xfrm.dump(dumpSas());
    assert.equal(larval?.larval, true);
    assert.equal(larval?.spi, spiOf(0));
    assert.throws(() => one.xfrm.request(addSa(made)), refusedWith("EEXIST"));
    one.xfrm.request(updateLarvalSa(made));
    const [filled, ...others] = one.xfrm.dump(dumpSas());
    assert.equal(filled?.larval, false);
    assert.deepEqual(others, []);
  },
);

Deno.test(
  "there are notifications for SAs and policies, and one for each flush",
  sanitized,
  async () => {
    using pair = new Pair();
    const [one] = pair.hosts;
    await using listener = new Listener(one, [XFRMNLGRP_SA, XFRMNLGRP_POLICY, XFRMNLGRP_EXPIRE]);
    protect(pair, 4);
    // One SA for each limit. The kernel counts whole seconds, and skips a soft limit when the hard one is due too.
    const expiry = (limit: "soft" | "hard") =>
      listener.until((heard) => heard.kind === "sa-expired" && heard.limit === limit);
    one.xfrm.request(addSa({ ...sa(4, 1, 0x998), lifetimes: { softAddSeconds: 1n } }));
    await expiry("soft");
    const limited: NewSa = { ...sa(4, 1, 0x999), lifetimes: { hardAddSeconds: 1n } };
    one.xfrm.request(addSa(limited));
    await expiry("hard");
    assert.throws(() => one.xfrm.get(getSa(limited)), refusedWith("ESRCH"));
    one.xfrm.request(deletePolicy(policy(4, 0, 0, spiOf(0))));
    one.xfrm.request(deleteSa(sa(4, 0, spiOf(0))));
    one.xfrm.request(flushPolicies());
    one.xfrm.request(flushSas());
    await listener.until(({ kind }) => kind === "sas-flushed");
    assert.deepEqual(listener.received.map(describe), [
      `sa set ${formatSpi(spiOf(0))}`,
      "policy set out",
      `sa set ${formatSpi(spiOf(1))}`,
      "policy set in",
      "sa set 0x00000998",
      "sa-expired soft 0x00000998",
      "sa set 0x00000999",
      "sa-expired hard 0x00000999",
      "policy removed out",
      `sa removed ${formatSpi(spiOf(0))}`,
      "policies-flushed",
      "sas-flushed",
    ]);
  },
);

function describe(notification: XfrmNotification): string {
  switch (notification.kind) {
    case "sa":
      return `sa ${notification.change} ${formatSpi(notification.sa.spi)}`;
    case "sa-expired":
      return `sa-expired ${notification.limit} ${formatSpi(notification.sa.spi)}`;
    case "policy":
      return `policy ${notification.change} ${notification.policy.direction}`;
    default:
      return notification.kind;
  }
}

Deno.test("a blocked packet is counted under the kernel's name", sanitized, async () => {
  using pair = new Pair();
  const [one] = pair.hosts;
  const read = async () => parseXfrmStat(await one.run("cat", "/proc/net/xfrm_stat"));
  assert.equal((await read()).get("XfrmOutPolBlock"), 0);
  one.xfrm.request(addPolicy({
    direction: "out",
    selector: { ...between(4, 0), protocol: 17 },
    priority: 1000,
    action: "block",
  }));
  await one.run("bash", "-c", `echo >/dev/udp/${address(4, 1)}/${PORT} || true`);
  assert.equal((await read()).get("XfrmOutPolBlock"), 1);
});

Deno.test("thousands of SAs and policies are added and deleted in batches", sanitized, () => {
  using host = new Host();
  const count = 2000;
  const numbers = Array.from({ length: count }, (_, number) => number);
  const destination = (number: number) => new IpAddress(4, 0x0a000000n + BigInt(number));
  const ofPeer = (number: number): NewSa => ({
    ...sa(4, 0, spiOf(0)),
    destination: destination(number),
  });
  const selector = (number: number) => ({
    ...ofPort(4, 0),
    destination: whole(destination(number)),
  });
  const requests = numbers.flatMap((number) => [
    addSa(ofPeer(number)),
    addPolicy({ direction: "out", selector: selector(number), priority: 100, action: "block" }),
  ]);
  assert.ok(host.xfrm.batch(requests).every((result) => result === null));
  const sas = host.xfrm.dump(dumpSas());
  const policies = host.xfrm.dump(dumpPolicies());
  assert.equal(new Set(sas.map(({ destination }) => `${destination}`)).size, count);
  assert.equal(new Set(policies.map(({ selector }) => `${selector.destination}`)).size, count);
  assert.equal(host.xfrm.get(countSas()), count);
  const undone = host.xfrm.batch([...sas.map(deleteSa), ...policies.map(deletePolicy)]);
  assert.ok(undone.every((result) => result === null));
  assert.equal(host.xfrm.get(countSas()), 0);
});
