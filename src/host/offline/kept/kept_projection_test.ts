import assert from "node:assert/strict";
import { type Bytes, decodeUtf8, encodeUtf8 } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import type { ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { KeptProjection, type KeptProjectionOptions } from "./kept_projection.ts";
import { decodeProjectionFile } from "./projection_file.ts";

/** `bytes` is the projection's own file. */
class Directory {
  readonly files = new Map<string, Bytes>();
  writes = 0;
  writtenBytes = 0;
  isFull = false;
  get bytes() {
    return this.read("projection.json");
  }
  set bytes(bytes) {
    if (bytes === null) this.remove();
    else this.files.set("projection.json", bytes);
  }
  read = (name: string) => this.files.get(name) ?? null;
  remove = (name = "projection.json") => void this.files.delete(name);
  write = (name: string, bytes: Uint8Array) => {
    if (this.isFull) throw new Error("no room");
    this.files.set(name, new Uint8Array(bytes));
    this.writes++;
    this.writtenBytes += bytes.length;
  };
  replace = this.write;
  size = () => assert.fail();
  append = () => assert.fail();
  get text(): string {
    return decodeUtf8(this.bytes ?? new Uint8Array());
  }
}

function projectionWith(
  peers: readonly string[],
  more: Partial<ProjectedNetwork> = {},
): Projection {
  const endpoints = ["here", ...peers].map((nodeId, at) => {
    const addresses = { ip: `10.64.0.${at + 2}`, mac: "", vtepAddress: nodeId };
    return { id: `e${at}`, name: null, aliases: [], ports: [], nodeId, ...addresses };
  });
  const basics = { id: "n", name: "shop", vni: 1, subnet: "10.64.0.0/24", mtuBytes: 1400, port: 1 };
  return {
    ...{ v: 2, clusterId: "c", incarnation: "i", generation: 0, addressPool: "", goneUpTo: 0 },
    ...{ plainVxlanPort: 1, ingress: [], ingressHosts: [], retained: [], installed: [] },
    node: { id: "here", index: 1, vtepAddress: "here", bootKey: "key" },
    networks: [
      { ...basics, unguardedNodes: [], internal: false, encryption: null, endpoints, ...more },
    ],
    digest: "d",
  };
}

/** The peer `a` is in its nth boot. */
function keysOf(
  nth: number,
  { epoch = 1, isOlder = false } = {},
): Pick<ProjectedNetwork, "encryption"> {
  const place = { nodeId: "a", index: 2, vtepAddress: "a", state: "attached" } as const;
  const holders = [{
    ...place,
    bootKey: `key${nth}`,
    revision: nth,
    ...(!isOlder && { nodeKey: "hash" }),
  }];
  return { encryption: { slot: 0, epochs: [{ epoch, secret: "hush" }], holders, upTo: nth } };
}

/** A host whose copies both have this projection. */
function hostWith(projection: Projection) {
  const [disk, run, clock] = [new Directory(), new Directory(), new HandClock()];
  const start = (more: Partial<KeptProjectionOptions> = {}) =>
    new KeptProjection({
      files: disk,
      runFiles: run,
      record: { clusterId: "c", nodeId: "here", incarnation: { generation: 0, id: "i" } },
      bootId: "first",
      bootKeys: { has: (key) => key === "key" },
      peerKeys: { hasStatements: () => false },
      store: { isMarked: true, mark() {} },
      clock,
      logger: keepingLogger(),
      ...more,
    });
  const boot = (more: Partial<KeptProjectionOptions> = {}) => {
    run.remove();
    return start({ bootId: "second", ...more });
  };
  const kept = start();
  kept.keep(projection);
  clock.pass(1_000);
  return { disk, run, clock, kept, start, boot };
}

Deno.test("a restart finds the newest projection, and a boot finds it without boot keys", () => {
  const { kept, start, boot, disk } = hostWith(projectionWith(["a"], keysOf(1)));
  const newest = projectionWith(["a", "b"], keysOf(2));
  kept.keep(newest);
  assert.deepEqual(start().found, { projection: newest, from: "run" });
  const { projection, from } = boot().found ?? assert.fail();
  assert.deepEqual([from, projection.node.bootKey], ["disk", null]);
  assert.doesNotMatch(disk.text, /key\d/);
});

Deno.test("the disk has a network's secret only if a peer exchanges keys", () => {
  const diskOf = (projection: Projection) => hostWith(projection).disk.text;
  const near = projectionWith(["a"], keysOf(1));
  assert.match(diskOf(near), /hush/);
  assert.doesNotMatch(diskOf(projectionWith(["a"], keysOf(1, { isOlder: true }))), /hush/);
  const sites = { own: "shop", mtuBytes: 1400, hosts: [], nearOnly: [] };
  assert.doesNotMatch(diskOf({ ...near, sites }), /hush/);
});

Deno.test("a new epoch is on the disk before the kernel has it", () => {
  const { kept, disk } = hostWith(projectionWith(["a"], keysOf(1)));
  kept.keep(projectionWith(["a"], keysOf(1, { epoch: 2 })));
  assert.match(disk.text, /"epoch":2/);
});

Deno.test("a name that a rule uses leaves the disk at once, and a different one may wait", () => {
  const rules = {
    defaultAction: "deny",
    rules: [{ from: { kind: "name", name: "admin" }, to: { kind: "any" } }],
  };
  const named = (names) => {
    const [own, peer] = projectionWith(["a"]).networks[0].endpoints;
    return projectionWith(["a"], { rules, endpoints: [own, { ...peer, ...names }] });
  };
  for (
    const [names, isUrgent] of [[{ name: "admin" }, true], [{ aliases: ["admin"] }, true], [{
      name: "job",
    }, false]]
  ) {
    const { kept, disk } = hostWith(named(names));
    kept.keep(named({ name: "guest" }));
    assert.equal(disk.text.includes("guest"), isUrgent, JSON.stringify(names));
  }
});

Deno.test("a link-local address that pods have lost leaves the disk at once", () => {
  const { kept, disk, boot } = hostWith({
    ...projectionWith(["a"]),
    podLinkLocal: ["169.254.20.10"],
    openMetadata: ["100.100.100.200"],
  });
  kept.keep(projectionWith(["a"]), 7);
  assert.doesNotMatch(disk.text, /169\.254/);
  assert.equal(boot().found?.revision, 7);
});

Deno.test("turning copy-dscp off reaches the disk at once", () => {
  const { kept, disk } = hostWith({ ...projectionWith(["a"]), copiesDscp: true });
  assert.match(disk.text, /copiesDscp/);
  kept.keep(projectionWith(["a"]));
  assert.doesNotMatch(disk.text, /copiesDscp/);
});

Deno.test("no copy is used that may know less than the kernel", () => {
  const { start, run } = hostWith(projectionWith(["a"]));
  assert.equal(start({ bootKeys: { has: () => false } }).found, null, "the journal is lost");
  const exchanged = { bootKeys: { has: () => false }, peerKeys: { hasStatements: () => true } };
  assert.equal(start(exchanged).found?.from, "run", "only peers know the present key");
  run.remove();
  assert.equal(start().found, null, "the disk may lag");
});

Deno.test("the first projection of a boot ends the use of the earlier boot's copy", () => {
  const { boot } = hostWith(projectionWith(["a"]));
  boot().keep(projectionWith(["a"]));
  assert.equal(boot().found, null);
});

const PEERS = Array.from({ length: 1000 }, (_, at) => `peer${at}`);

/** The same objects, but for one endpoint. */
function without(projection: Projection, id: string): Projection {
  const [network] = projection.networks;
  const endpoints = network.endpoints.filter((one) => one.id !== id);
  return { ...projection, networks: [{ ...network, endpoints }] };
}

Deno.test("a change of a large projection is in both copies at once, and rewrites neither", () => {
  const first = projectionWith(PEERS);
  const { kept, start, boot, run, disk } = hostWith(first);
  const before = run.writtenBytes + disk.writtenBytes;
  const newest = without(first, "e7");
  kept.keep(newest);
  assert(run.writtenBytes + disk.writtenBytes - before < 1_000);
  assert.deepEqual(start().found?.projection, newest);
  assert.deepEqual(boot().found?.projection.networks, newest.networks);
});

Deno.test("a large copy is not used without its edits, which may have removed a member", () => {
  const first = projectionWith(PEERS);
  const { kept, boot, disk } = hostWith(first);
  kept.keep(without(first, "e7"));
  disk.remove("projection.json.edits");
  const booted = boot();
  assert.equal(booted.found, null);
  assert.match(booted.fault, /state directory is damaged/);
});

Deno.test("a replaced loan secret does not stay in the base of a large copy", () => {
  const first = projectionWith(PEERS, keysOf(1));
  const withSecret = (epoch, loanSecret) => {
    const [network] = first.networks;
    const encryption = { ...network.encryption, epochs: [{ epoch, secret: "hush", loanSecret }] };
    return { ...first, networks: [{ ...network, encryption }] };
  };
  const { kept, run, disk, clock } = hostWith(withSecret(1, "earlier"));
  const have = (text) => [run, disk].map((one) => one.text.includes(text));
  kept.keep(withSecret(2, "later"));
  assert.deepEqual(have("earlier"), [true, true]);
  clock.pass(600_000);
  assert.deepEqual([...have("earlier"), ...have("later")], [false, false, true, true]);
});

Deno.test("an agent that ends leaves large copies in the format of the releases before", () => {
  const first = projectionWith(PEERS);
  const { kept, run, disk } = hostWith(first);
  kept.keep(without(first, "e7"));
  kept.close();
  for (const { files, bytes } of [run, disk]) {
    assert.deepEqual([...files.keys()], ["projection.json"]);
    assert.equal(decodeProjectionFile(bytes).projection.networks[0].endpoints.length, 1000);
  }
});

Deno.test("a lost member or right is on the disk at once, and a new peer soon", () => {
  const route = { prefix: "192.168.7.0/24", endpointId: "e1" };
  const before = { routes: [route] } as Partial<ProjectedNetwork>;
  const cases: readonly (readonly [Projection, number])[] = [
    [projectionWith([], before), 2],
    [projectionWith(["a"]), 2],
    [projectionWith(["a"], { ...before, rules: { defaultAction: "deny", rules: [] } }), 2],
    [projectionWith(["a"], { ...before, internal: true }), 2],
    [{ ...projectionWith([]), networks: [] }, 2],
    [projectionWith(["a", "b"], before), 1],
  ];
  for (const [next, writes] of cases) {
    const { kept, disk, clock } = hostWith(projectionWith(["a"], before));
    kept.keep(next);
    assert.equal(disk.writes, writes);
    clock.pass(1_000);
    assert.equal(disk.writes, 2);
  }
});

Deno.test("among projections that share their items, each loss is on the disk at once, and no gain", () => {
  const all = projectionWith(["a", "b", "c"]);
  const [network] = all.networks;
  const hosts = ["a", "b", "c"].map((nodeId) => ({ nodeId, site: nodeId }));
  const having = (peers: string, members: string) => ({
    ...all,
    networks: [{
      ...network,
      endpoints: network.endpoints.filter(({ nodeId }) =>
        nodeId === "here" || peers.includes(nodeId)
      ),
    }],
    sites: { hosts: hosts.filter(({ nodeId }) => members.includes(nodeId)) },
  });
  for (
    const [peers, members, writes] of [["abc", "abc", 1], ["bc", "abc", 2], ["abc", "bc", 2], [
      "a",
      "a",
      1,
    ]]
  ) {
    const { kept, disk } = hostWith(having("a", "a"));
    kept.keep(having("ab", "ab"));
    kept.keep(having(peers, members));
    assert.equal(disk.writes, writes, `${peers} ${members}`);
  }
});

Deno.test("new boot keys, reports and restarts of the agent write nothing to the disk", () => {
  const { kept, start, disk, clock } = hostWith(projectionWith(["a"], keysOf(1)));
  const later = { ...projectionWith(["a"], keysOf(2)), absent: [{ id: "e1" }], digest: "e" };
  for (const one of [kept, start()]) one.keep(later);
  clock.pass(3_600_000);
  assert.equal(disk.writes, 1);
});

Deno.test("a full disk has no copy until there is room, and the host says so", () => {
  const { kept, disk, clock } = hostWith(projectionWith(["a"]));
  disk.isFull = true;
  kept.keep(projectionWith([]));
  assert.equal(disk.bytes, null);
  assert.match(kept.fault ?? "", /state directory cannot be written: no room/);
  disk.isFull = false;
  clock.pass(5_000);
  assert.deepEqual([disk.writes, kept.fault], [2, null]);
});

Deno.test("a file that is cut off or changed at any byte is not used", () => {
  const { disk, boot } = hostWith(projectionWith(["a"]));
  const whole = disk.bytes ?? assert.fail();
  for (let at = 0; at < whole.length - 1; at++) {
    for (const bytes of [whole.slice(0, at), whole.with(at, 0x37 ^ (whole[at] ?? 0))]) {
      disk.bytes = bytes;
      const { found, fault } = boot();
      assert.equal(found, null);
      assert.match(fault ?? "", /is damaged/);
    }
  }
});

Deno.test("a foreign file is deleted, and the host says whose it is", () => {
  const record = { clusterId: "c", nodeId: "here", incarnation: { generation: 1, id: "i" } };
  const cases: readonly (readonly [Partial<KeptProjectionOptions>, RegExp])[] = [
    [{ record: { ...record, nodeId: "a" } }, /different host/],
    [{ record: { ...record, clusterId: "d" } }, /different host/],
    [{ record: { ...record, incarnation: { generation: 1, id: "j" } } }, /before a restore/],
    [{ store: { isMarked: false, mark() {} } }, /older agent/],
    [{}, /different version/],
  ];
  for (const [more, words] of cases) {
    const { disk, boot } = hostWith(projectionWith(["a"]));
    if (Object.keys(more).length === 0) disk.bytes = encodeUtf8(disk.text.replace(":1,", ":99,"));
    const { found, fault } = boot(more);
    assert.deepEqual([found, disk.bytes], [null, null]);
    assert.match(fault ?? "", words);
  }
});

Deno.test("a file with a guarded border has a format that 0.3.0 refuses", () => {
  const open = projectionWith(["a"]);
  const networks = open.networks.map((one) => ({ ...one, egress: "deny" as const }));
  const { disk, boot } = hostWith({ ...open, networks });
  assert.match(disk.text, /^\{"v":2,/);
  assert.notEqual(boot({}).found, null);
  assert.match(hostWith(open).disk.text, /^\{"v":1,/);
});

Deno.test("a file with a mapped route has a format that 0.4.0 refuses", () => {
  const open = projectionWith(["a"]);
  const routes = [{ prefix: "10.200.7.0/24", to: "192.168.1.0/24", endpointId: null }];
  const { disk, boot } = hostWith({
    ...open,
    networks: open.networks.map((one) => ({ ...one, routes })),
  });
  assert.match(disk.text, /^\{"v":3,/);
  assert.notEqual(boot({}).found, null);
});

Deno.test("a copy counts as outdated while it can be neither replaced nor deleted", () => {
  const { kept, disk, clock } = hostWith(projectionWith(["a"]));
  const { remove } = disk;
  disk.isFull = true;
  disk.remove = () => assert.fail("read-only");
  kept.keep(projectionWith([]));
  assert.match(kept.outdatedFault, /cannot be deleted/);
  disk.remove = remove;
  clock.pass(5_000);
  assert.equal(kept.outdatedFault, null);
});
