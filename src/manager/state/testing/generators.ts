/** Random histories of commands, for the properties in `apply_test.ts`. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  METADATA_ADDRESSES,
  OWN_LEVEL,
  UNNAMED_LEVEL,
  WORKLOAD_TROUBLES,
} from "../../../protocol/mod.ts";
import { hashOf, idOf, StateConversation } from "./conversation.ts";
import { conflictingLine } from "./conflicts.ts";

const SIGNED = { text: "text", signature: "signature", signer: "key" };

const pair = (
  { host, network },
) => [`endpoint ${network}/x1@host1`, `endpoint ${network}/x2@${host}`];
const ephemeralHost = (name) => [
  `token ${name} ephemeral=600`,
  `join ${name} token=${name} vtep=192.0.2.${name.slice(3) % 100 + 100}`,
];
const keyOf = (text) => Uint8Array.fromBase64(hashOf(text), { alphabet: "base64url" }).toBase64();
const AVOID = ["10.1.0.96/27"];
const METADATA = { settings: { openMetadata: METADATA_ADDRESSES.slice(-1) } };
/** Network options that no line of a conversation sets. */
const TENANT_OPTIONS = {
  avoid: AVOID,
  maxConnections: 5000,
  maxConnectionRate: 200,
  records: [{ name: "erp.corp.example", to: ["192.0.2.20"] }],
};

const OPERATOR_LIMITS = { operatorNetworks: ["a*", "c"], maxConnections: 50, maxConnectionRate: 9 };

const SHARING = { shareLabels: ["traefik"], labelReaders: ["role=edge"], logConnections: true };

/** The command of a line, with further fields. */
const extended = (line, fields) => ({ line, fields });
const metadataOf = (name) => ({
  ...{ containerId: "c".repeat(64), name, image: name, createdAtMs: 0, ports: ["80/tcp"] },
  labels: { "traefik.enable": "true", "caddy": name },
});
const epochOf = (state, name) => state.keysOf(idOf(name))?.epochs[0].epoch ?? 0;

/**
 * For each command kind, the commands that make it likely to take effect, and then the command itself. Each item is a line of
 * a conversation, an `extended` line, a body of this kind, `[kind, body]`, or `[kind]` to run that kind's generator. An item that is a function is
 * evaluated after the items before it were applied. In a line, `a|b` is one of the two words.
 */
export const GENERATORS = {
  "cluster.create": (
    { pick },
  ) => [pick("init host1", extended(`init host1 level=${OWN_LEVEL}`, METADATA))],
  "cluster.raise": ({ state }) => {
    const level = Math.min(state.level + 1, OWN_LEVEL);
    return [`describe host1 level=${level}`, `raise ${level}`];
  },
  "cluster.update": (
    { pick },
  ) => [
    extended(
      "set subnetPrefixLength=28|siteMtuBytes=1300|workAlone=off|cipher=auto|copyDscp=off",
      pick({}, {}, METADATA),
    ),
  ],
  "cluster.recover": ({ state, fresh }) => {
    const secrets = [...state.keyedIds].map((_, at) => fresh + at);
    return [`recover ${fresh} keep=host1 secrets=${secrets}`];
  },
  "time.tick": () => ["wait 1|61|4000", {}],
  "autolock.set": ({ pick, fresh }) => [{ lockKey: pick(hashOf(fresh), null) }],
  "numbers.free": ({ host }) => [
    `endpoint e/x3@host1 e/x4@${host}`,
    `remove ${host}`,
    "free slots=0,1 indexes=2,3,4",
  ],

  "token.create": ({ fresh, site, host }) => [
    `token ${fresh} ||site=${site}|spoke=${site}|enrols=yes|replaces=${host}|ephemeral=600`,
  ],
  "token.extend": ({ pick, fresh }) => [
    ["token.create"],
    { id: idOf(fresh), ...pick({ lifetimeMs: 30 * 86_400_000 }, { uses: 50 }) },
  ],
  "token.delete": ({ fresh }) => [["token.create"], `revoke ${fresh}`],
  "node.join": ({ pick, fresh, site }) => {
    const join = `join host2|host3|host4 token=${fresh} |site=${site}`;
    return pick(
      [["token.create"], join],
      [["token.create"], join],
      [["token.create"], extended(join, { blockedEsp: { isSiteNamed: pick(true, false) } })],
      [
        ...ephemeralHost(fresh),
        `join ${fresh} id=${fresh}b key=${fresh}b token=${fresh} displaces=${fresh}`,
      ],
    );
  },
  "node.certify": ({ host, fresh }) => [`certify ${host} key=${fresh}`],
  "node.retire-key": ({ host }) => [["node.certify"], { id: idOf(host), serial: "01" }],
  "node.describe": ({ host }) => [`describe ${host} mtu=1400|gateway=none|chacha=wanted|level=4`],
  "node.update": ({ pick, host, site }) => [
    pick(
      `role ${host} to=manager|to=worker`,
      `place ${host} site=${site}|site=default|relay=yes`,
      {
        id: idOf(host),
        ...pick(
          { esp: pick("passed", "blocked") },
          { site: "default", blockedEsp: { isSiteNamed: true } },
          { lacksEchoes: true },
        ),
      },
    ),
  ],
  "node.publish-key": ({ state, host, fresh }) => [{
    id: idOf(host),
    incarnation: state.incarnation,
    bootKey: { publicKey: hashOf(fresh), bootId: "boot1", reportNumber: state.revision },
  }],
  "node.remove": ({ pick, host, fresh }) =>
    pick([`remove ${host}`], [...ephemeralHost(fresh), `evict ${fresh}`]),
  "node.exclude": ({ pick, host, fresh }) =>
    pick([{ ids: [idOf(host)], name: host }], [
      ...ephemeralHost(fresh),
      `evict ${fresh}`,
      { ids: [idOf(fresh)], name: fresh },
    ]),
  "contacts.set": ({ state, host }) => [
    { silent: [{ id: idOf(host), atMs: state.timeMs }], back: [idOf("host2")] },
  ],

  "site.create": ({ site }) => [`site ${site} make=spoke|make=hub`],
  "site.update": ({ host, site, network }) => [
    `change ${network} allow=host1,${host}`,
    `place ${host} site=${site}`,
    `site ${site} spoke|spoke|hub force=yes`,
  ],
  "site.rename": ({ site }) => [["site.create"], `site ${site} name=shop|name=home`],
  "site.delete": ({ site }) => [["site.create"], `site ${site} delete=force|delete=yes`],

  "rollout.start": ({ pick, fresh, rolloutId }) => [{
    id: idOf(fresh),
    release: { text: SIGNED.text, signature: SIGNED.signature },
    signer: SIGNED.signer,
    version: pick("9.0.0", "9.0.0", "9.0.1"),
    ...pick({}, {}, { keeps: [rolloutId], window: "02:00-05:00" }),
    programs: [{ architecture: "x86_64", sha256: "0".repeat(64), sizeBytes: 1 }],
    labels: {},
    trialMs: 10_000,
    maxWave: 4,
    maxFailures: pick(0, 1),
  }],
  "rollout.admit": ({ state, pick, host, rolloutId }) => [
    ...state.rollouts.current === null ? [["rollout.start"]] : [],
    { rolloutId, nodeId: idOf(host), wave: pick(1, 2) },
  ],
  "rollout.update": (
    { pick },
  ) => [["rollout.admit"], { state: pick("paused", "running", "cancelled") }],
  "rollout.settle": ({ pick, host, rolloutId }) => [
    ["rollout.admit"],
    { rolloutId, nodeId: idOf(host), result: pick("passed", "failed", "dropped") },
  ],
  "release-keys.add": ({ pick }) => [{ ...SIGNED, number: pick(1, 2), text: pick("one", "other") }],
  "release.withdraw": (
    { pick },
  ) => [{ ...SIGNED, number: pick(1, 2), text: pick("one", "other"), version: "9.0.1" }],

  "ca.rotate": ({ state, fresh }) => [{
    rootNumber: state.rootHistory.rootNumber + 1,
    root: hashOf(fresh),
    rootKey: "AAAA",
    crossCertificate: "AAAA",
  }],
  "ca.give-up": ({ host }) => [["ca.rotate"], { id: idOf(host) }],
  "ca.finish": ({ state }) => [
    ["ca.rotate"],
    ...state.nodes.keys().map((id) => ["ca.give-up", { id }]),
    () => ({ rootNumber: state.rootHistory.rootNumber }),
  ],
  "ca.renew": ({ pick, host }) => [pick({}, { id: idOf(host) })],
  "operator.create": ({ pick, fresh }) => [{
    id: idOf(fresh),
    name: pick("ann", "bob", fresh),
    role: pick("viewer", "operator"),
    secretHash: hashOf(fresh),
    lifetimeMs: 3_600_000,
    ...pick({}, {
      limits: { networks: ["a*"], nodeLabels: {}, maxNetworks: 2, maxRules: 2, maxEndpoints: 2 },
    }),
  }],
  "operator.login": ({ pick, fresh }) => [
    ["operator.create"],
    { id: idOf(fresh), spkiHash: hashOf(pick(fresh, "k1")) },
  ],
  "operator.extend": ({ fresh }) => [
    ["operator.login"],
    { id: idOf(fresh), lifetimeMs: 7_200_000 },
  ],
  "operator.update": ({ state, pick, fresh }) => [["operator.create"], () => ({
    id: idOf(fresh),
    ...pick({}, { ifRevision: state.revision }),
    limits: pick(
      { networks: ["a", "b*"] },
      { nodeLabels: { pool: "ci" }, maxNetworks: 3, maxRules: 3, maxEndpoints: 3 },
    ),
  })],
  "operator.delete": ({ fresh }) => [["operator.create"], { id: idOf(fresh) }],

  "network.create": (
    { pick },
  ) => [
    extended(
      "network a|b|c|d |encrypted=yes ||ipv6=yes|default=deny|pods=10.244.0.0/16",
      pick({}, {}, TENANT_OPTIONS, SHARING, OPERATOR_LIMITS),
    ),
  ],
  "network.update": ({ pick, network, networkId: id, fresh, host }) => [pick(
    `change ${network} mtu=1000|labels=team:a`,
    `change ${network} ipv6=yes|default=deny|multicast=100|egress=deny`,
    { id, grow: true, ...pick({}, TENANT_OPTIONS) },
    { id, maxConnections: pick(0, 5000), maxConnectionRate: pick(0, 200) },
    { id, ...OPERATOR_LIMITS },
    { id, shareLabels: pick([], ["traefik"]), labelReaders: pick([], ["role=edge"]) },
    { id, logConnections: pick(true, false) },
    { id, secret: hashOf(fresh), giveUp: pick([], [idOf(host)]) },
    { id, cancelEncryption: true },
  )],
  "network.confirm-mtu": ({ state, network, networkId: id, ...names }) => [
    ...pair({ network, ...names }),
    `change ${network} mtu=1300`,
    () => ({ id, revision: state.networks.get(id)?.mtuReduction?.revision ?? 1 }),
  ],
  "network.step": ({ state, pick, networkId: id, fresh, ...names }) => [
    ...pair(names),
    ["network.update", { id, secret: hashOf(fresh) }],
    ...new Array(pick(1, 2, 5)).fill(() => (
      { id, confirmed: state.networks.get(id)?.switchover?.step ?? "receive", back: [] }
    )),
  ],
  "network.put": ({ pick, network, fresh }) => [{
    name: pick(network, "c"),
    newId: idOf(fresh),
    ...pick(
      {},
      { encrypted: true, secret: hashOf(fresh) },
      { rules: [], routes: [] },
      TENANT_OPTIONS,
      SHARING,
      OPERATOR_LIMITS,
      {
        routes: [{
          prefix: "198.51.100.0/24",
          nodeId: idOf("host1"),
          via: null,
          source: "203.0.113.1",
          standbys: [{ nodeId: idOf("host2"), via: null, source: "203.0.113.2" }],
        }],
      },
    ),
    ...pick({}, {}, { set: "s1" }, { set: "s2" }, { set: "s1", exclusive: pick(true, false) }),
    services: pick([], [{ name: "x1", ports: [{ protocol: "tcp", port: 80 }] }]),
  }],
  "network.delete": ({ network, pick }) => [`delete ${network}${pick("", "", " force")}`],
  "network.rotate": ({ state }) => [`rotate e ${epochOf(state, "e") + 1}`],
  "network.retire": ({ state }) => [["network.rotate"], `retire e ${epochOf(state, "e")}`],

  "loans.seed": ({ pick }) => [{ id: idOf(pick("seed1", "seed2")), secret: hashOf("seed") }],
  "loans.chain": () => [{ id: idOf("chain"), secret: hashOf("chain"), staticId: idOf("seed3") }],
  "loans.retire": (
    { pick },
  ) => [["loans.seed"], ["loans.chain"], { confirmed: pick(0, 1_000_000) }],

  "transit.open": ({ host, site }) => [`place ${host} site=${site}`, "transit open transit"],
  "transit.close": (
    { host },
  ) => [["transit.open"], `place ${host} site=default`, "transit close transit"],
  "transit.rotate": ({ state }) => [
    ["transit.open"],
    () => `transit rotate transit ${epochOf(state, "transit") + 1}`,
  ],
  "transit.retire": ({ state }) => [
    ["transit.rotate"],
    () => `transit retire transit ${epochOf(state, "transit") - 1}`,
  ],

  "route.add": ({ pick, network, host }) => [
    ...pair({ network, host }),
    extended(
      `route ${network} 192.168.7.0/24 x1@host1|x2@${host}|@${host} ||standby=yes|to=192.168.9.0/24`,
      pick({}, {}, { source: "203.0.113.1" }),
    ),
  ],
  "route.delete": (
    { network, host },
  ) => [["route.add"], `unroute ${network} 192.168.7.0/24 |node=${host}`],
  "rules.change": ({ network, host }) => [
    `rule|rule|unrule ${network} x1|@${host} x2 |port=80|trust=${host}`,
  ],
  "service.set": ({ pick, networkId, endpoint }) => [["endpoints.create"], {
    networkId,
    name: endpoint,
    ports: [{ protocol: "tcp", port: 80 }],
    ...pick({}, { published: [{ protocol: "tcp", hostPort: 81, port: 80 }] }, {
      check: { port: 80 },
    }),
  }],
  "service.delete": ({ networkId, endpoint }) => [["service.set"], { networkId, name: endpoint }],
  "record.set": ({ pick, networkId, endpoint }) => [{
    networkId,
    name: pick("*.shop.example", "erp.corp.example"),
    to: pick([endpoint], ["erp.corp.example"], ["192.0.2.20", "2001:db8::20"]),
  }],
  "record.delete": ({ networkId }) => [["record.set"], { networkId, name: "*.shop.example" }],
  "endpoint.drain": (
    { pick, endpoint },
  ) => [["service.set"], { id: idOf(endpoint), isDrained: pick(true, false) }],
  "verdicts.set": ({ pick, endpoint }) => [
    ["service.set"],
    { verdicts: [{ id: idOf(endpoint), ...pick({ reason: WORKLOAD_TROUBLES[0] }, {}) }] },
  ],

  "devices.enable": ({ pick, networkId, host, fresh }) => [{
    networkId,
    nodeId: idOf(host),
    publicHost: "vpn.example.com",
    keys: { privateKey: keyOf(`private ${fresh}`), publicKey: keyOf(`public ${fresh}`) },
    ...pick({}, { newKey: true }, { port: 51821 }, { cover: ["192.168.0.0/16"] }, { avoid: AVOID }),
  }],
  "devices.disable": ({ networkId }) => [["device.add"], { networkId, force: true }],
  "device.add": ({ pick, network, networkId, endpoint, fresh }) => [
    `change ${network} default=deny`,
    `rule ${network} device:${endpoint}|device:staff|device:any x2`,
    ["devices.enable"],
    {
      id: idOf(fresh),
      networkId,
      name: endpoint,
      group: pick("staff", "guests"),
      publicKey: keyOf(fresh),
      dns: true,
      lifetimeMs: 60_000,
      operatorId: null,
      ...pick({}, { presharedKey: keyOf(`preshared ${fresh}`) }, { declinesPresharedKey: true }),
    },
  ],
  "device.renew": ({ pick, networkId, endpoint }) => [
    ["device.add"],
    {
      networkId,
      name: endpoint,
      operatorId: null,
      ...pick({}, { publicKey: keyOf("next") }, { keepExpiry: true }, {
        publicKey: keyOf("next"),
        presharedKey: pick(keyOf("preshared"), null),
      }),
    },
  ],
  "device.end": ({ state, pick, networkId, endpoint: name }) => [
    ["device.add"],
    "wait 1|61",
    () => {
      const { id = idOf(name), renewedAtMs = 0 } = state.devices.get(networkId)?.named(name) ?? {};
      return { id, networkId, name, renewedAtMs, reason: pick("blocked", "expired") };
    },
  ],
  "device.remove": ({ networkId, endpoint }) => [["device.add"], { networkId, name: endpoint }],

  "endpoints.create": ({ network, endpoint, host }) => [
    `endpoint ${network}/${endpoint}@${host} ||aliases=web|ports=80:80|ports=81:80/ingress|isHost=yes|workloadId=w1|hostname=web1`,
  ],
  "endpoint.rename": ({ pick, endpoint }) => [
    ["endpoints.create"],
    {
      id: idOf(endpoint),
      name: pick("x6", "x1", null),
      aliases: pick([], ["web"]),
      ...pick({}, {}, { workloadId: "w2", hostname: pick("web2", null) }),
    },
  ],
  "endpoints.delete": ({ endpoint }) => [["endpoints.create"], `drop ${endpoint}`],
  "containers.publish": ({ pick, network, networkId, host, fresh }) => [
    ["network.update", { id: networkId, shareLabels: ["traefik", "caddy"] }],
    `endpoint ${network}/${fresh}@${host}`,
    {
      nodeId: idOf(host),
      containers: [{
        id: idOf(fresh),
        metadata: {
          ...metadataOf(pick("web", "db")),
          ...pick({}, {}, { details: DETAILS }, {
            sidecars: [{ ...metadataOf("vpn"), details: DETAILS, trouble: "starting" }],
          }),
        },
      }],
    },
    ["endpoints.create", {
      endpoints: [{
        id: idOf(fresh),
        networkId,
        nodeId: idOf(host),
        resumes: true,
        keepsMetadata: pick(true, false),
      }],
    }],
  ],
  "places.report": ({ host, endpoint }) => [
    ["endpoints.create"],
    { nodeId: idOf(host), stopped: [idOf(endpoint)], released: [idOf("x1")] },
  ],
};

const DETAILS = { imageId: "sha256:0", startedAtMs: 1, hasHealthCheck: true };

/** One run of a kind's generator. The numbers decide its choices. */
export function stepOf(kind) {
  return fc.tuple(fc.constant(kind), fc.array(fc.nat(59), { minLength: 10, maxLength: 10 }));
}

/** A run of any generator, or a line that is likely to conflict with earlier ones. */
export const anyStep = fc.oneof(conflictingLine, fc.oneof(...Object.keys(GENERATORS).map(stepOf)));

/** A cluster of three hosts at a format level, with the plain networks `a` and `b` and the encrypted `e`. */
export function begin(level = UNNAMED_LEVEL) {
  const talk = new StateConversation();
  const lines = [
    `init host1 addressPool=10.1.0.0/24 subnetPrefixLength=27 level=${level}`,
    ...["token token", "token boss role=manager", "join host2", "join host3"],
    ...["network a", "network b", "network e encrypted=e"],
  ];
  for (const command of commandsOf(talk, lines)) assert(talk.apply(command).outcome.ok);
  assert.equal(talk.state.level, level);
  return talk;
}

/** The commands of these steps. Apply each one before taking the next, because they depend on the state. */
export function* commandsOf(talk, steps) {
  for (const step of steps) {
    if (typeof step === "string") yield* commandOfLine(talk, step.split(" "));
    else yield* generate(talk, step[0], contextOf(talk.state, step[1]));
  }
}

/** The names that all commands of one step share. */
function contextOf(state, numbers) {
  let used = 0;
  const pick = (...choices) => choices[numbers[used++ % numbers.length] % choices.length];
  const [network, fresh] = [pick("a", "b", "e"), `new${state.revision}`];
  return {
    ...{ state, pick, network, fresh },
    networkId: idOf(network),
    host: pick("host2", "host3"),
    site: pick("shop", "home"),
    endpoint: pick("x1", "x2", "x3", "x4", "x5"),
    rolloutId: state.rollouts.current?.id ?? idOf(fresh),
  };
}

function* generate(talk, kind, context) {
  const choose = (word) => word.includes("|") ? context.pick(...word.split("|")) : word;
  for (const lazy of GENERATORS[kind](context)) {
    const item = typeof lazy === "function" ? lazy() : lazy;
    const { line, fields = {} } = typeof item === "string" ? { line: item } : item;
    if (line !== undefined) {
      for (const command of commandOfLine(talk, line.split(" ").map(choose).filter(Boolean))) {
        yield { ...command, body: merged(command.body, fields) };
      }
    } else if (!Array.isArray(item)) yield { kind, body: item };
    else if (item.length === 1) yield* generate(talk, item[0], context);
    else yield { kind: item[0], body: item[1] };
  }
}

function merged(body, { settings, ...fields }) {
  return { ...body, ...fields, ...(settings && { settings: { ...body.settings, ...settings } }) };
}

/** Hosts are at the cluster's level, unless the line names another. */
function* commandOfLine(talk, [verb, name = "", ...words]) {
  if (verb === "wait") return talk.say(`wait ${name}`);
  const level = ["join", "describe", "recover"].includes(verb) ? [`level=${talk.state.level}`] : [];
  yield talk.command(verb, [name, ...level, ...words]);
}
