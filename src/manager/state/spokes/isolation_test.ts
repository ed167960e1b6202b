import assert from "node:assert/strict";
import fc from "fast-check";
import { Level } from "../../../protocol/mod.ts";
import { idOf } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";
import { boxFacts, fleetAfter, sayAll, shopLines } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";

const SEED = Number(Deno.env.get("SPOKES_SEED") ?? 71);
const RUNS = Number(Deno.env.get("SPOKES_RUNS") ?? 25);

/** A line in which each word with `|` is one of its choices. A choice may be empty. */
function lineOf(pattern) {
  const words = pattern.split(" ").map((word) => fc.constantFrom(...word.split("|")));
  return fc.tuple(...words).map((chosen) => chosen.filter((word) => word !== "").join(" "));
}

const BOX = "shop1a|shop1b";
const OWN = "x1|x2|x3|x4|x5|x6";
const TAKEN_IPS = Array.from({ length: 13 }, (_, at) => `ip=10.99.0.${at + 2}`).join("|");

const endpoint = fc.tuple(
  lineOf("pos|plain|plain|open|private2"),
  lineOf("api|db|stock|till|gone|fresh|-x"),
  lineOf(BOX),
  lineOf(OWN),
  lineOf(`|||aliases=api|aliases=stock,pay.example.com|isHost=yes|${TAKEN_IPS}`),
  lineOf("|||ports=443:443|ports=443:443/ingress|ports=8080:80|ports=9000:80/ingress"),
).map(([network, name, box, id, ...rest]) =>
  [`endpoint ${network}/${name}@${box} id=${id}`, ...rest.filter(Boolean), "by=worker"].join(" ")
);

const LIES = [
  "mtu=600",
  "mtu=1280",
  "vtep=10.200.2.7",
  "vtep=10.99.0.3",
  "vtep=192.168.22.5",
  "vtep=192.0.2.1",
  "vtep=2001:db8::1",
  "level=4",
  `level=${Level.services}`,
  "encryption=none",
  "gateway=none",
  "hostname=shop2a",
  "hostname=cloud9",
  "routes=10.64.0.0/12",
  "",
];

/** All that the API turns a worker's requests and reports into, and the joins that its token allows. */
const ask = fc.oneof(
  { arbitrary: endpoint, weight: 8 },
  {
    arbitrary: fc.tuple(lineOf(BOX), fc.constantFrom(...LIES))
      .map(([box, lie]) => `describe ${box} ${boxFacts(box)} ${lie}`.trim()),
    weight: 3,
  },
  ...[
    `drop ${OWN}`,
    `stop ${OWN}`,
    `stop ${OWN}`,
    `rename ${OWN} api|db|stock api|till|db`,
    `publish ${BOX} key=a|key=b|key=c number=2|number=3|number=4`,
    `certify ${BOX} key=k1|key=k2|key=k3`,
    `place ${BOX} site=default|site=shop2|relay=yes`,
    "remove shop1b|shop1c",
    `join shop1c token=shop1 site=shop1|site=shop1|site=shop2|site=default level=${Level.spokes}|level=${Level.services} vtep=192.168.1.9`,
  ].map(lineOf),
);

function scene() {
  const talk = fleetAfter(
    ...shopLines("shop3"),
    "network open",
    "network private2 allow=shop2a,shop2b",
    "endpoint pos/api@cloud1 ports=443:443/ingress plain/db@cloud1 open/web@cloud2",
    "endpoint plain/gone@cloud2",
    "drop gone",
    "endpoint pos/stock@shop2a id=stock2 plain/till@shop2b id=till2 private2/cache@shop2a",
    "endpoint plain/stock@shop2a id=kept2 plain/kept@cloud2",
    "endpoint pos/shop2a@shop2a isHost=yes pos/shop1a@shop1a isHost=yes",
    "endpoint pos/left3@shop3a plain/till@shop3b id=till3",
    "drop left3",
    "route pos 10.200.2.0/24 @shop2a to=192.168.1.0/24",
    "route pos 192.168.22.0/24 @shop2a",
    "route pos 10.200.1.0/24 @shop1a to=192.168.1.0/24",
    "route plain 10.201.1.0/24 stock@shop1b",
    "rule pos spoke:till api port=443 trustLabels=role:shop",
    "rule pos api spoke:stock@shop2",
    "rule pos api @shop2a",
    "rule pos api @shop1b",
    "change pos default=deny unguarded=shop1b,shop2b",
  );
  const ports = [{ protocol: "tcp", port: 80 }];
  const published = [{ protocol: "tcp", hostPort: 8080, port: 80 }];
  const service = { networkId: idOf("pos"), name: "api", ports, published, prefer: "site" };
  assert.ok(talk.apply({ kind: "service.set", body: service }).outcome.ok);
  for (const name of ["kept2", "kept"]) assert.ok(run(talk, `stop ${name}`).outcome.ok);
  return talk;
}

function run(talk, line) {
  const [verb, ...words] = line.split(" ");
  const id = idOf(words[0]);
  if (verb === "stop") {
    const nodeId = talk.state.endpoints.get(id)?.nodeId ?? id;
    return talk.apply({ kind: "places.report", body: { nodeId, stopped: [id], released: [] } });
  }
  if (verb !== "rename") return talk.apply(talk.command(verb, words));
  const silentNodes = ["cloud1", "shop2a", "shop1a"].map(idOf).sort();
  const body = { id, name: words[1], aliases: [words[2]], silentNodes };
  return talk.apply({ kind: "endpoint.rename", body });
}

function digests(state) {
  return new Map(
    state.nodes.keys().map((id) => [id, project(state, id, NOTHING_INSTALLED).digest]),
  );
}

/** A hub's projection without the first shop, and without the two revisions that follow from its hosts. */
function withoutShop(talk, hostname) {
  const isOfShop = (item) =>
    ["shop1a", "shop1b", "shop1c"].map(idOf).includes(item?.nodeId ?? item) ||
    /^10\.20[01]\.1\.0\/24$/.test(item?.prefix ?? item) ||
    [item?.from, item?.to].some((end) => end?.nodeId === idOf("shop1b"));
  return JSON.stringify(projected(talk, hostname), (key, value) => {
    if (["digest", "upTo", "goneUpTo"].includes(key)) return undefined;
    const rest = Array.isArray(value) ? value.filter((item) => !isOfShop(item)) : value;
    return key === "routes" && rest.length === 0 ? undefined : rest;
  });
}

/** What no projection of the first shop, and no refusal to it, may contain. */
const SECRETS = ["shop2", "shop3", "10.200.2.0", "192.168.22.0"].concat(
  ["shop2a", "shop2b", "shop3a", "shop3b", "stock2", "till2", "till3", "kept2", "cache"].map(idOf),
);

Deno.test("whatever a host of a spoke asks or reports, other spokes see nothing of it, and it sees nothing of them", () => {
  const others = ["shop2a", "shop2b", "shop3a", "shop3b"];
  const accepted = new Set();
  fc.assert(
    fc.property(fc.array(ask, { minLength: 30, maxLength: 50, size: "max" }), (lines) => {
      const talk = scene();
      const first = digests(talk.state);
      const hubs = () => ["cloud1", "cloud2"].map((hostname) => withoutShop(talk, hostname));
      const ofHubs = hubs();
      let before = first;
      for (const line of lines) {
        const { outcome, changed } = run(talk, line);
        if (!outcome.ok) {
          const told = JSON.stringify(outcome.rejection);
          const asked = line + (line.includes("private2") ? idOf("private2") : "");
          assert.equal(
            SECRETS.find((one) => told.includes(one) && !asked.includes(one)),
            undefined,
            told,
          );
          continue;
        }
        accepted.add(line.split(" ")[0]);
        const after = digests(talk.state);
        for (const id of others.map(idOf)) assert.equal(after.get(id), first.get(id), line);
        assert.deepEqual(hubs(), ofHubs, line);
        const own = JSON.stringify(projected(talk, "shop1a"));
        assert.equal(SECRETS.find((one) => own.includes(one)), undefined, line);
        for (const [id, digest] of changed.allNodes ? [] : after) {
          assert.ok(before.get(id) === digest || changed.nodes.has(id), line);
        }
        // Only the end of a node that a rule names makes the leader look at them.
        const isLookedAt = changed.allNodes || others.some((one) => changed.nodes.has(idOf(one)));
        assert.ok(!isLookedAt || line === "remove shop1b", line);
        before = after;
      }
      assert.deepEqual(digests(decodeSnapshot(encodeSnapshot(talk.state))), before);
    }),
    { seed: SEED, numRuns: RUNS },
  );
  assert.deepEqual(
    [...accepted].sort().join(" "),
    "certify describe drop endpoint join publish remove rename stop",
  );
});

Deno.test("the projection of a spoke does not grow with the other spokes", () => {
  const talk = scene();
  const { digest } = projected(talk, "shop2a");
  for (let number = 4; number < 24; number++) {
    const shop = `shop${number}`;
    sayAll(
      talk,
      ...shopLines(shop),
      `endpoint pos/stock@${shop}a id=${shop} pos/${shop}b@${shop}b isHost=yes`,
      `route pos 10.200.${number}.0/24 @${shop}b to=192.168.1.0/24`,
      `rule pos api spoke:stock@${shop}`,
    );
  }
  assert.equal(projected(talk, "shop2a").digest, digest);
});

Deno.test("however boxes are enrolled, moved and renamed, each knows only the hubs and its own spoke", () => {
  const boxes = "shop1b|shop3a|shop3b|new1|new2";
  const sites = "site=shop1|site=shop2|site=shop3|site=shop4|site=default";
  const step = fc.oneof(
    ...[
      `place ${boxes} ${sites}`,
      `place ${boxes} ${sites}`,
      // Without `approved`, it is what a waiting host could at most get into the log.
      `join new1|new2 token=image ${sites} approved=new|approved=old| labels=role:shop level=${Level.fleets}`,
      `endpoint pos/till@shop3a|pos/till@new1|plain/stock@new2|pos/stock@shop3b id=${
        OWN.replaceAll("|", "|id=")
      }`,
      "site shop2|shop3|shop4 name=shop2|name=shop3|name=shop4|delete=force",
      `remove ${boxes}`,
    ].map(lineOf),
  );
  const accepted = new Set();
  fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 30, size: "max" }), (lines) => {
      const talk = scene();
      sayAll(talk, "token image enrols=yes approval=yes uses=100");
      for (const [at, box] of ["shop1b", "shop3a", "shop3b"].entries()) {
        sayAll(talk, `describe ${box} ${boxFacts(box)} vtep=192.168.1.${20 + at}`);
      }
      let before = digests(talk.state);
      for (const line of lines) {
        const { outcome, changed } = run(talk, line);
        assert.ok(
          !outcome.ok || !line.startsWith("join") || line.includes("approved") ||
            changed.nodes.size === 0,
          line,
        );
        if (!outcome.ok) continue;
        accepted.add(line.split(" ")[0]);
        const after = digests(talk.state);
        for (const [id, digest] of changed.allNodes ? [] : after) {
          assert.ok(before.get(id) === digest || changed.nodes.has(id), line);
        }
        before = after;
        const spokes = [...talk.state.nodes.values()].filter(({ isSpoke }) => isSpoke);
        assert.equal(spokes.length, talk.state.nodes.size - 2, line);
        for (const { site, facts } of spokes) {
          const known = JSON.stringify(projected(talk, facts.hostname));
          const stranger = spokes.find((other) => other.site !== site && known.includes(other.id));
          assert.equal(stranger?.facts.hostname, undefined, `${line}: ${facts.hostname}`);
        }
      }
      assert.deepEqual(digests(decodeSnapshot(encodeSnapshot(talk.state))), before);
    }),
    { seed: SEED, numRuns: RUNS },
  );
  assert.equal([...accepted].sort().join(" "), "endpoint join place remove site");
});
