import assert from "node:assert/strict";
import fc from "fast-check";
import { OWN_LEVEL } from "../../protocol/mod.ts";
import { StateConversation } from "./testing/conversation.ts";
import {
  type ClusterState,
  decodeSnapshot,
  encodeSnapshot,
  NOTHING_INSTALLED,
  project,
} from "./mod.ts";

/** A line in which each word with `|` is one of its choices. A choice may be empty. */
function lineOf(pattern: string): fc.Arbitrary<string> {
  const words = pattern.split(" ").map((word) => fc.constantFrom(...word.split("|")));
  return fc.tuple(...words).map((chosen) => chosen.filter((word) => word !== "").join(" "));
}

const HOST = "host1|host2|host3|host4";
const NETWORK = "plain|sealed|pods";
const LEVEL = `level=${OWN_LEVEL}|level=${OWN_LEVEL}|level=${OWN_LEVEL}|level=5|level=4`;
const PREFIX = "192.168.7.0/24|192.168.8.0/24|10.244.0.0/24";
const place = fc.tuple(lineOf(NETWORK), lineOf("x1|x2|x3|x4|x5|x6"), lineOf(HOST))
  .map(([network, name, host]) => `endpoint ${network}/${name}@${host}`);
const endpoint = fc.tuple(
  place,
  lineOf("|isHost=yes|aliases=web|ports=80:80|ports=81:80/ingress|ports=82:80/ingress"),
).map((parts) => parts.join(" ").trim());

const line = fc.oneof(
  { arbitrary: endpoint, weight: 6 },
  place.map((one) => `${one} isHost=yes hasPods=yes`),
  ...[
    "drop x1|x2|x3|x4|x5|x6",
    "pods x1|x2|x3|x4|x5|x6 on|off",
    `join ${HOST} ${LEVEL} |site=shop|site=home`,
    `describe ${HOST} ${LEVEL} |mtu=1300|vtep=10.64.0.77|vtep=192.168.7.9|vtep=2001:db8::1|encryption=none|gateway=none|hostname=other|control=10.64.1.9:7443`,
    `place ${HOST} |site=shop|site=home|site=default |public=198.51.100.1:7443|public= |relay=yes|relay=no|relay=default`,
    `role ${HOST} to=manager|to=worker`,
    `label ${HOST} labels=zone:a|labels=`,
    `remove ${HOST}`,
    `publish ${HOST} key=a|key=b number=1|number=2|number=3`,
    "site shop|home spoke|spoke|hub force=yes",
    `change ${NETWORK} allow=any|allow=host1,host2,host3|allow=host1,host2,host3,host4`,
    "transit open|open|close|rotate|retire transit 1|2|3",
    "rotate|retire sealed 1|2|3",
    `route ${NETWORK} ${PREFIX} @host1|@host2|x1@host2|x2@host3|@host3 |keep=yes|standby=yes|standby=yes`,
    `unroute ${NETWORK} ${PREFIX} |node=host2`,
    `certify ${HOST} key=k1|key=k2|key=k3`,
    "set workAlone=off|workAlone=on",
    "rule|rule|unrule plain|sealed x1|@host2 x2|@host3 |trust=host2|trust=host2,host4|trustLabels=zone:a",
    "change plain|sealed default=deny|default=count|default=allow",
    `change ${NETWORK} mtu=900|mtu=none|unguarded=host2|unguarded=`,
    `delete ${NETWORK}`,
    "network plain",
    "set siteMtuBytes=1300|siteMtuBytes=1500|minUnderlayMtuBytes=1400|addressPool=10.80.0.0/12",
    "set cipher=auto|cipher=auto|cipher=aes-gcm",
    `describe ${HOST} level=${OWN_LEVEL} chacha=wanted|chacha=able|chacha=none`,
    "free slots=0,1,2 indexes=2,3,4",
  ].map(lineOf),
);

const BEGINNING = [
  `init host1 level=${OWN_LEVEL}`,
  "token token uses=100",
  ...[2, 3].map((number) => `join host${number} level=${OWN_LEVEL}`),
  "network plain",
  "network sealed encrypted=yes",
  "network pods pods=10.244.0.0/16",
];

const HAS_SPOKES = [
  "change plain allow=host1,host2,host3",
  "change sealed allow=host1,host2,host3",
  "place host2 site=shop",
  "place host3 site=home",
  "site shop spoke",
  "site home spoke",
];

const LOSES_ENCRYPTION = [
  "endpoint sealed/x1@host1 ports=81:80/ingress",
  `describe host2 level=${OWN_LEVEL} encryption=none`,
];

const GETS_STANDBY = [
  "endpoint plain/x1@host1",
  "endpoint plain/x4@host2",
  "route plain 192.168.7.0/24 x1@host1",
  "route plain 192.168.7.0/24 x2@host3 standby=yes",
  "endpoint plain/x2@host3",
  "unroute plain 192.168.7.0/24 node=host1",
  "drop x2",
  "set workAlone=off",
];

const GETS_NEW_NAME = [
  ...[1, 2].map((number) => `publish host${number} key=a number=1`),
  "endpoint plain/x1@host1",
  "endpoint plain/x2@host2",
  `describe host1 level=${OWN_LEVEL} hostname=other`,
];

const LOSES_CHACHA = [
  "set cipher=auto",
  `describe host2 level=${OWN_LEVEL} chacha=wanted`,
  "endpoint sealed/x1@host1",
  "endpoint sealed/x2@host2",
  `describe host2 level=${OWN_LEVEL} chacha=none`,
];

function digests(state: ClusterState): Map<string, string | undefined> {
  return new Map(
    state.nodes.keys().map((id) => [id, project(state, id, NOTHING_INSTALLED)?.digest]),
  );
}

// The leader makes a projection only for the nodes that a command names. Nothing else would tell a forgotten one.
Deno.test("with sites, ports and routes, a command names each node whose projection it changes", () => {
  const lines = fc.tuple(
    fc.constantFrom([], HAS_SPOKES),
    fc.array(line, { minLength: 30, maxLength: 70, size: "max" }),
  ).map((parts) => parts.flat());
  fc.assert(
    fc.property(lines, (all) => {
      const talk = new StateConversation();
      for (const one of BEGINNING) talk.say(one);
      let before = digests(talk.state);
      for (const one of all) {
        const [verb = "", ...words] = one.split(" ");
        const { outcome, changed } = talk.apply(talk.command(verb, words));
        if (!outcome.ok) continue;
        const after = digests(talk.state);
        // A restored state has nothing left over from earlier projections.
        assert.deepEqual(after, digests(decodeSnapshot(encodeSnapshot(talk.state))), one);
        const isForAll = changed.allNodes || changed.managers === "changed";
        for (const [id, digest] of isForAll ? [] : after) {
          assert.ok(before.get(id) === digest || changed.nodes.has(id), one);
        }
        before = after;
      }
    }),
    {
      numRuns: 40,
      examples: [[LOSES_ENCRYPTION], [GETS_NEW_NAME], [GETS_STANDBY], [LOSES_CHACHA]],
    },
  );
});
