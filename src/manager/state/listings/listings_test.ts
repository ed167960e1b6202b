import assert from "node:assert/strict";
import { decodeUtf8, encodeNews, walk } from "../../../base/mod.ts";
import { Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";
import { idOf } from "../testing/conversation.ts";
import { fleetAfter, sayAll } from "../testing/fleet.ts";
import { projected, projectWhole } from "../testing/projection.ts";

const SECRET = { "traefik.auth": "secret-hash" };

function must(talk, kind, body) {
  const applied = talk.apply({ kind, body });
  assert.ok(applied.outcome.ok, JSON.stringify(applied.outcome));
  return applied;
}

const update = (talk, change) => must(talk, "network.update", { id: idOf("x"), ...change });
const metadataOf = (name, labels) => (
  { containerId: "c".repeat(64), name, image: "web", createdAtMs: 0, ports: [], labels }
);
const publish = (talk, host, name, labels = SECRET) =>
  must(talk, "containers.publish", {
    nodeId: idOf(host),
    containers: [{ id: idOf(name), metadata: metadataOf(name, labels) }],
  });
/** The labels that a host gets, by container; undefined: it gets no listing. */
const listed = (talk, host) =>
  projected(talk, host).listings?.flatMap(({ containers }) => walk(containers))
    .reduce((all, { metadata }) => ({ ...all, [metadata.name]: metadata.labels }), {});
/** The hosts whose streams carry the secret. */
const holders = ({ state }) =>
  [...state.nodes.values()].filter(({ id }) =>
    decodeUtf8(encodeNews(project(state, id, NOTHING_INSTALLED), null)).includes("secret-hash")
  ).map(({ facts }) => facts.hostname);
const isStored = ({ state }) => decodeUtf8(encodeSnapshot(state)).includes("secret-hash");
const isTouched = ({ changed }, host) => [...changed.nodes].includes(idOf(host));

/** `cloud3` is a hub that is not on the network `x`. */
function scene() {
  const talk = fleetAfter(
    `join cloud3 level=${OWN_LEVEL}`,
    "network x allow=cloud1,cloud2,cloud3 having=role:shop",
    "endpoint x/proxy@cloud1 x/web@cloud2 x/till@shop1a",
    "network y",
    "endpoint y/other@cloud3",
  );
  update(talk, { shareLabels: ["traefik"] });
  publish(talk, "cloud2", "web");
  return talk;
}

Deno.test("labels reach the network's hub hosts, and no spoke or other host", () => {
  const talk = scene();
  assert.deepEqual(listed(talk, "cloud1"), { web: SECRET });
  assert.deepEqual(holders(talk), ["cloud1", "cloud2"]);
});

Deno.test("a reader needs all the node labels, and its own claims do not count", () => {
  const talk = scene();
  assert.ok(isTouched(update(talk, { labelReaders: ["role=edge", "zone=a=b"] }), "cloud1"));
  assert.deepEqual(holders(talk), []);
  const label = (change) => must(talk, "node.update", { id: idOf("cloud2"), ...change });
  label({ labels: { role: "edge" } });
  assert.deepEqual(holders(talk), []);
  label({ labels: { role: "edge", zone: "a=b" }, claimedLabels: ["role"] });
  assert.deepEqual(holders(talk), []);
  assert.ok(isTouched(label({ claimedLabels: [] }), "cloud2"));
  assert.deepEqual(holders(talk), ["cloud2"]);
  assert.ok(isTouched(label({ labels: {} }), "cloud2"));
  assert.deepEqual(holders(talk), []);
});

Deno.test("a spoke reads nothing even with a reader's labels, and publishes nothing", () => {
  const talk = scene();
  publish(talk, "shop1a", "till");
  assert.deepEqual(Object.keys(listed(talk, "cloud1")), ["web"]);
  must(talk, "node.update", { id: idOf("shop1a"), claimedLabels: [] });
  update(talk, { labelReaders: ["role=shop"] });
  assert.deepEqual(holders(talk), []);
});

Deno.test("a hub that becomes a spoke stops reading, and its containers leave the listing", () => {
  const talk = scene();
  publish(talk, "cloud1", "proxy");
  sayAll(talk, "place cloud2 site=branch");
  assert.deepEqual(Object.keys(listed(talk, "cloud1")).sort(), ["proxy", "web"]);
  sayAll(talk, "site branch spoke");
  assert.deepEqual(holders(talk), ["cloud1"]);
  assert.deepEqual(Object.keys(listed(talk, "cloud1")), ["proxy"]);
});

Deno.test("a host of the last release gets no listing", () => {
  const talk = scene();
  sayAll(talk, `describe cloud2 level=${Level.tenants}`);
  assert.deepEqual(holders(talk), ["cloud1"]);
});

Deno.test("a host publishes only its own containers, and only on a network that shares labels", () => {
  const talk = scene();
  publish(talk, "cloud1", "web", { "traefik.rule": "stolen" });
  publish(talk, "cloud3", "other", { "traefik.rule": "stolen" });
  assert.doesNotMatch(decodeUtf8(encodeSnapshot(talk.state)), /stolen/);
});

Deno.test("only labels with a shared prefix, and four of Compose, are stored", () => {
  const talk = scene();
  const shared = {
    "traefik": "",
    "Traefik.HTTP.auth": '$apr1$ "quoted"\n\u202e<b>',
    "traefik_0": "",
    "com.docker.compose.project": "site",
  };
  const unshared = { "traefikee.key": "", "my.traefik": "", "com.docker.compose.config-hash": "" };
  publish(talk, "cloud2", "web", { ...shared, ...unshared });
  assert.deepEqual(listed(talk, "cloud1"), { web: shared });
});

Deno.test("a removed prefix takes its labels out of the state", () => {
  const talk = scene();
  update(talk, { shareLabels: ["caddy"] });
  assert.deepEqual([listed(talk, "cloud1"), isStored(talk)], [{ web: {} }, false]);
  update(talk, { shareLabels: ["traefik"] });
  publish(talk, "cloud2", "web");
  update(talk, { shareLabels: [] });
  assert.deepEqual([listed(talk, "cloud1"), isStored(talk)], [undefined, false]);
});

Deno.test("a dry run that stops the sharing changes nothing", () => {
  const talk = scene();
  assert.ok(talk.state.tryPut({ name: "x", newId: idOf("new"), shareLabels: [] }).ok);
  assert.deepEqual(listed(talk, "cloud1"), { web: SECRET });
});

Deno.test("metadata survives a rename, a stop and a snapshot", () => {
  const talk = scene();
  must(talk, "endpoint.rename", { id: idOf("web"), name: "www" });
  must(talk, "places.report", { nodeId: idOf("cloud2"), stopped: [idOf("web")], released: [] });
  const restored = projectWhole(decodeSnapshot(encodeSnapshot(talk.state)), idOf("cloud1"));
  assert.deepEqual(listed(talk, "cloud1"), { web: SECRET });
  assert.equal(restored.digest, projected(talk, "cloud1").digest);
});

Deno.test("a resumed place keeps its labels only for a workload that started offline", () => {
  const talk = scene();
  const place = { id: idOf("web"), networkId: idOf("x"), nodeId: idOf("cloud2"), resumes: true };
  must(talk, "endpoints.create", { endpoints: [{ ...place, keepsMetadata: true }] });
  assert.deepEqual(listed(talk, "cloud1"), { web: SECRET });
  must(talk, "endpoints.create", { endpoints: [place] });
  assert.deepEqual(listed(talk, "cloud1"), {});
});

Deno.test("labels end with their endpoint or node, also in events and remembered answers", () => {
  for (
    const end of [["endpoints.delete", { ids: [idOf("web")] }], ["node.remove", {
      id: idOf("cloud2"),
    }]]
  ) {
    const talk = scene();
    must(talk, "endpoint.rename", { id: idOf("web"), name: "www" });
    assert.ok(isStored(talk));
    must(talk, ...end);
    assert.deepEqual([listed(talk, "cloud1"), isStored(talk)], [{}, false]);
  }
});

Deno.test("readers hear of a host's new name", () => {
  const talk = scene();
  const hostname = () => walk(projected(talk, "cloud1").listings[0].containers)[0].hostname;
  assert.equal(hostname(), "cloud2");
  sayAll(talk, `describe cloud2 hostname=renamed level=${OWN_LEVEL}`);
  assert.equal(hostname(), "renamed");
});

Deno.test("an oversized container is refused, without a quote of its labels", () => {
  const talk = scene();
  const metadata = metadataOf("web", { ...SECRET, "traefik.x": "é".repeat(9_000) });
  const { outcome } = talk.apply({
    kind: "containers.publish",
    body: { nodeId: idOf("cloud2"), containers: [{ id: idOf("web"), metadata }] },
  });
  assert.equal(outcome.rejection.message, "A container's metadata can have at most 16384 bytes");
});

Deno.test("a container beyond its host's or network's quota is omitted whole", () => {
  const talk = scene();
  const large = { "traefik.x": "x".repeat(16_200) };
  const fill = (host) =>
    Array.from({ length: 32 }, (_, at) => `${host}-${at}`).flatMap((name) => {
      sayAll(talk, `endpoint x/${name}@${host}`);
      return publish(talk, host, name, large).outcome.value.overQuota;
    });
  assert.deepEqual(fill("cloud2"), []);
  assert.deepEqual(publish(talk, "cloud2", "web", large).outcome.value.overQuota, [idOf("web")]);
  assert.equal(listed(talk, "cloud1").web, undefined);

  const hosts = Array.from({ length: 8 }, (_, at) => `cloud${at + 4}`);
  sayAll(talk, "token more", ...hosts.map((host) => `join ${host} token=more level=${OWN_LEVEL}`));
  sayAll(talk, `change x allow=cloud1,cloud2,shop1a,${hosts}`);
  update(talk, { grow: true });
  assert.deepEqual(hosts.map((host) => fill(host).length), [0, 0, 0, 0, 0, 0, 0, 32]);
});
