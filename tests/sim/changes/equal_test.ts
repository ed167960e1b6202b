/** `CHANGES_SEEDS=1,2,3 ./scripts/test sim changes` tries other seeds. */
import assert from "node:assert/strict";
import { idOf } from "../../../src/manager/state/testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../src/manager/state/mod.ts";
import { fleetAfter } from "../../../src/manager/state/testing/fleet.ts";
import { livenessKey, OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { Follower, SILENCE } from "./follower.ts";

const SEEDS = (Deno.env.get("CHANGES_SEEDS") ?? "1,2").split(",").map(Number);
const STEPS = 150;
const HOSTS = ["cloud1", "cloud2", "shop1a", "shop1b", "shop2a"];
const NAMES = ["api", "db", "web", "a-web"];

/** Changes the state, and what hosts say beside it. */
class Story {
  talk = fleetAfter("network wide ipv6=yes allow=cloud1,cloud2 having=role:shop");
  word = SILENCE;
  accepted = new Set();
  #state;

  constructor(seed) {
    this.#state = seed * 7919;
  }

  below(limit) {
    return (this.#state = this.#state * 48271 % 2147483647) % limit;
  }

  pick(all) {
    return all[this.below(all.length)];
  }

  change() {
    const [network, host, name] = [this.pick(["pos", "wide"]), this.pick(HOSTS), this.pick(NAMES)];
    const key = `x${this.below(40)}`;
    const [id, networkId] = [idOf(key), idOf(network)];
    const nodeId = this.talk.state.endpoints.get(id)?.nodeId ?? id;
    const say = (line) => this.talk.command(line.split(" ")[0], line.split(" ").slice(1));
    const port = `ports=${8000 + this.below(3)}:80${this.pick(["", "/ingress"])}`;
    const more = this.pick([
      "",
      ` aliases=${name}`,
      ` aliases=${name},${this.pick(NAMES)}`,
      ` ${port}`,
    ]);
    const create = () =>
      say(`endpoint ${network}/${this.pick([key, key, name])}@${host} id=${key}${more}`);
    const service = { networkId, name, ports: [{ protocol: "tcp", port: 80 }] };
    const { state } = this.talk;
    const replicas = state.endpoints.keys().filter((one) =>
      state.servedBy(state.endpoints.get(one)).length > 0
    );
    const command = this.pick([
      ...Array(7).fill(create),
      () => say(`drop ${key}`),
      () => ({ kind: "places.report", body: { nodeId, stopped: [id], released: [] } }),
      () => ({ kind: "endpoint.rename", body: { id, aliases: [name] } }),
      () => ({
        kind: "endpoint.drain",
        body: {
          id: this.pick([id, ...replicas]),
          isDrained: this.below(3) > 0,
        },
      }),
      () => ({
        kind: "service.set",
        body: { ...service, ...this.pick([{}, { check: { port: 80 } }]) },
      }),
      () => ({ kind: "service.delete", body: { networkId, name } }),
      () =>
        say(
          `rule ${network} ${name} ${this.pick(NAMES)}${this.pick(["", " trustLabels=role:shop"])}`,
        ),
      () => say(`change ${network} default=${this.pick(["deny", "deny", "allow"])}`),
      () => say(`describe cloud2 level=${OWN_LEVEL} vtep=192.0.2.${100 + this.below(3)}`),
    ])();
    const before = this.talk.state.revision;
    this.talk.apply(command);
    if (this.talk.state.revision > before) this.accepted.add(command.kind);
    if (this.below(4) === 0) this.word = this.below(3) === 0 ? SILENCE : this.#speak();
  }

  #speak() {
    const some = [...this.talk.state.endpoints.values()].filter(() => this.below(5) === 0);
    const namesOf = () => ({ name: this.pick([null, ...NAMES]), aliases: [this.pick(NAMES)] });
    const peer = idOf(this.pick(HOSTS));
    const places = {
      running: Object.fromEntries(some.map(({ id }) => [id, { ...namesOf(), isNewer: true }])),
      isWhole: this.below(2) === 0,
      unready: [],
      verdicts: some.slice(0, 3).map(({ id }) => ({ id, reason: "unhealthy" })),
    };
    const address = this.pick([null, null, "192.0.2.1", "192.168.1.2", "192.168.1.77"]);
    const uses = new Map(
      some.map(({ id }) => [id, this.pick([null, { ...namesOf(), ports: [] }])]),
    );
    const unreachable = new Set([livenessKey(idOf("pos"), idOf(this.pick(HOSTS)))]);
    const liveness = { unreachable, unheard: new Set(), unfit: new Set(), takeovers: new Map() };
    return {
      own: { ...SILENCE.own, uses, liveness },
      peers: { ...SILENCE.peers, statements: new Map([[peer, { address, places, basis: "" }]]) },
    };
  }
}

for (const seed of SEEDS) {
  Deno.test(`what a hub and a spoke make of each change equals a full pass: seed ${seed}`, () => {
    const story = new Story(seed);
    const followers = ["cloud1", "shop1a"].map(idOf).map((id) => [id, new Follower(id)]);
    for (let step = 0; step < STEPS; step++) {
      for (let left = 1 + story.below(3); left > 0; left--) story.change();
      const { talk: { state }, word } = story;
      const copy = decodeSnapshot(encodeSnapshot(state));
      for (const [id, follower] of followers) {
        assert.deepEqual(
          follower.follow(state, word),
          new Follower(id).follow(copy, word),
          `step ${step}`,
        );
      }
    }
    assert.equal(
      story.accepted.size,
      10,
      `only these have changed the state: ${[...story.accepted]}`,
    );
  });
}
