/** Draws commands for c7976cd's state machine: mostly good ones, and each kind of bad one. */
// deno-lint-ignore-file no-explicit-any
import { encodeBase32, encodeBase64url, sha256 } from "../../src/base/mod.ts";

const DAY_MS = 24 * 60 * 60 * 1000;

/** A command without its envelope. */
type Command = readonly [kind: string, body: unknown];

/** The entries of one log, from a seed. */
export class Commands {
  readonly #founding: object;
  #seed: number;
  #timeMs = 1_800_000_000_000;
  #last: object | null = null;

  /** `founding` has the authority and the settings of the cluster. */
  constructor(seed: number, founding: object) {
    this.#seed = seed;
    this.#founding = founding;
  }

  /** The next entry, for this `ClusterState` of c7976cd. */
  next(state: any): object {
    this.#timeMs += this.#pick([0, 1, 1, 50, 900, 5_000, -3_000, this.#rarely(8 * DAY_MS, 20_000)]);
    const at = this.#timeMs;
    if (this.#last !== null && this.#below(25) === 0) {
      return { ...this.#last, at, ...this.#maybe(3, { bodyHash: "different" }) };
    }
    const [kind, body] = state.exists || this.#below(3) === 0
      ? this.#command(state)
      : this.#create();
    return this.#last = {
      v: 1,
      kind,
      body,
      requestId: this.#rarely("again", this.#id()),
      principal: this.#pick(["manager:a", "worker:b"]),
      bodyHash: "same",
      from: this.#below(4) === 0 ? null : at + this.#rarely(this.#pick([-61_000, 700_000]), 0),
      at,
    };
  }

  #create(): Command {
    const ids = { clusterId: this.#id(), incarnation: this.#id() };
    return ["cluster.create", { ...ids, ...this.#founding, node: this.#node("manager") }];
  }

  #command(state: any): Command {
    const any = (table: Map<string, any>) => {
      const found = table.size === 0 ? undefined : this.#pick([...table.values()]);
      return this.#rarely(undefined, found) ?? { id: this.#id(), revision: 1 };
    };
    const named = ({ id, revision }: any) => ({
      id,
      ...this.#maybe(5, { ifRevision: revision + this.#below(2) }),
    });
    const [node, network, token] = [any(state.nodes), any(state.networks), any(state.tokens)];
    const allowedNodes = this.#below(4) > 0
      ? "any"
      : { ids: [node.id, any(state.nodes).id], labels: this.#labels() };
    const newest = network.keys?.epochs[0].epoch ?? 1;
    const incarnation = state.exists ? state.incarnation : this.#id();
    const waiting = [...state.waitingNumbers].map(({ number }) => number);
    const endpoint = () => {
      const on = this.#below(3) > 0 ? network : any(state.networks);
      const host = this.#below(10);
      const ip = (on.subnet ?? "10.0.0.0/8").replace(
        /\d+\/\d+$/,
        (last: string) => `${parseInt(last) + host}`,
      );
      const hex = [on.vni & 0xff, ...ip.split(".").map(Number)]
        .map((byte) => byte.toString(16).padStart(2, "0"));
      const macs = [
        `02:${hex.join(":")}`,
        `0A:00:00:00:00:0${host}`,
        "06:41:47:50:00:01",
        "01:00:5e:00:00:01",
      ];
      return {
        id: this.#rarely(any(state.endpoints).id, this.#id()),
        networkId: on.id,
        nodeId: this.#pick([node.id, any(state.nodes).id]),
        ...this.#maybe(3, { name: this.#rarely("under_score", `e${host}`) }),
        ...this.#maybe(5, { ip }),
        ...this.#maybe(8, { mac: this.#pick(macs) }),
      };
    };
    const choices: readonly (readonly [weight: number, kind: string, body: () => unknown])[] = [
      [1, "network.explode", () => ({})],
      [1, "cluster.create", () => this.#create()[1]],
      [4, "cluster.update", () => ({
        settings: this.#pick([
          {
            addressPool: this.#pick([
              "10.64.0.0/22",
              "10.64.0.0/11",
              "127.0.0.0/8",
              "10.64.0.1/16",
            ]),
          },
          { subnetPrefixLength: this.#pick([20, 24, 28, 29]) },
          { encryptedVxlanPortBase: this.#pick([7443, 19_000, 20_000, 30_000]) },
          { managerTiming: this.#pick(["local", "wide-area", "slow"]) },
          { workerSubnetPercent: 50 },
        ]),
        ...this.#maybe(5, { ifRevision: state.settingsRevision + this.#below(2) }),
      })],
      [6, "token.create", () => ({
        id: this.#rarely(token.id, this.#id()),
        secretHash: this.#rarely(token.secretHash ?? "short", this.#key()),
        role: this.#role(),
        lifetimeMs: this.#pick([1000, DAY_MS, 30 * DAY_MS]),
        uses: 1 + this.#below(3),
      })],
      [1, "token.delete", () => named(token)],
      [12, "node.join", () => ({
        secretHash: token.secretHash ?? this.#key(),
        node: {
          ...this.#node(this.#rarely(this.#role(), token.role ?? "worker")),
          ...this.#maybe(5, node.certificates && { certificate: node.certificates.at(-1) }),
        },
      })],
      [3, "node.certify", () => ({
        id: node.id,
        certificate: this.#pick([this.#certificate(), any(state.nodes).certificates?.[0]]),
      })],
      [4, "node.describe", () => ({ id: node.id, facts: this.#pick([node.facts, this.#facts()]) })],
      [4, "node.update", () => ({
        ...named(node),
        ...this.#maybe(2, { labels: this.#labels() }),
        ...this.#maybe(3, { role: this.#role() }),
      })],
      [3, "node.remove", () => named(node)],
      [4, "node.publish-key", () => ({
        id: node.id,
        incarnation: this.#rarely(this.#id(), incarnation),
        bootKey: {
          publicKey: this.#pick([node.bootKey?.publicKey ?? this.#key(), this.#key()]),
          bootId: this.#pick(["first", "second"]),
          reportNumber: this.#below(20),
        },
      })],
      [10, "network.create", () => ({
        id: this.#rarely(network.id, this.#id()),
        name: this.#rarely(this.#pick(["Upper", "a".repeat(26)]), `n${this.#below(15)}`),
        labels: this.#labels(),
        allowedNodes,
        ...this.#maybe(3, { subnet: this.#prefix() }),
        ...this.#maybe(4, { mtuBytes: this.#pick([100, 1300]) }),
        ...this.#maybe(2, {
          encryption: { secret: this.#key(), ...this.#maybe(3, { rotationIntervalMs: 9000 }) },
        }),
      })],
      [5, "network.update", () => ({
        ...named(network),
        ...this.#maybe(3, { labels: this.#labels() }),
        ...this.#maybe(3, { allowedNodes }),
        ...this.#maybe(3, { mtuBytes: this.#pick([null, 1300]) }),
        ...this.#maybe(3, { rotationIntervalMs: this.#pick([null, 9000]) }),
      })],
      [7, "network.delete", () => named(network)],
      [
        14,
        "network.rotate",
        () => ({ id: network.id, epoch: newest + this.#rarely(2, 1), secret: this.#key() }),
      ],
      [
        6,
        "network.retire",
        () => ({ id: network.id, epochs: [1, 2].map(() => Math.max(1, newest - this.#below(6))) }),
      ],
      [2, "numbers.free", () => ({
        slots: [...waiting, ...waiting].filter(() => this.#below(2) === 0),
        indexes: waiting.filter((number) => number > 0 && this.#below(2) === 0),
        upTo: Math.max(0, state.revision - this.#below(10)),
      })],
      [
        20,
        "endpoints.create",
        () => ({ endpoints: Array.from({ length: 1 + this.#below(3) }, endpoint) }),
      ],
      [10, "endpoints.delete", () => ({
        ids: Array.from({ length: 1 + this.#below(5) }, () => any(state.endpoints).id),
        ...this.#maybe(8, { ifRevision: any(state.endpoints).revision }),
      })],
    ];
    const [, kind, body] = this.#pick(choices.flatMap((choice) => Array(choice[0]).fill(choice)));
    return [kind, body()];
  }

  #node(role: string): object {
    const facts = this.#facts();
    return {
      id: this.#id(),
      role,
      labels: this.#labels(),
      facts,
      certificate: this.#certificate(),
    };
  }

  #facts(): object {
    const address = this.#rarely(
      this.#pick(["224.0.0.1", "2001:DB8::1", `10.64.${this.#below(4)}.9`]),
      `192.0.2.${1 + this.#below(9)}`,
    );
    return {
      hostname: `${this.#pick(["host", "HOST"])}${this.#below(12)}`,
      controlAddress: address.includes(":") ? `[${address}]:7443` : `${address}:7443`,
      vtepAddress: address,
      underlayMtuBytes: this.#pick([1500, 1000]),
      hostRoutes: this.#pick([[], [], [], [this.#prefix()], ["fd00::/64", this.#prefix()]]),
      encryption: this.#below(6) === 0 ? "unavailable" : "ok",
      agentVersion: "0.1.0",
      featureLevel: 1,
    };
  }

  #prefix(): string {
    const odd = this.#pick([
      "10.64.0.0/18",
      "10.64.1.1/24",
      "240.1.0.0/24",
      "fd01::/20",
      "10.1.0.0/30",
    ]);
    return this.#rarely(
      odd,
      `10.64.${this.#below(8)}.${this.#pick(["0/24", "0/29", "16/29", "64/26"])}`,
    );
  }

  #certificate(): object {
    return {
      serial: "1f",
      spkiHash: this.#key(),
      notAfterMs: this.#timeMs,
      certificate: this.#key(),
    };
  }

  #labels(): object {
    return this.#pick([
      {},
      { zone: "a" },
      { zone: "b", disk: "ssd" },
      this.#rarely({ "": "x" }, {}),
    ]);
  }

  #role(): string {
    return this.#pick(["manager", "worker", "worker"]);
  }

  #id(): string {
    return encodeBase32(this.#bytes().subarray(0, 16));
  }

  #key(): string {
    return encodeBase64url(this.#bytes());
  }

  #bytes(): Uint8Array {
    return sha256(new TextEncoder().encode(`${this.#below(2 ** 31)}`));
  }

  #maybe(oneIn: number, fields: object | undefined): object | undefined {
    return this.#below(oneIn) === 0 ? fields : undefined;
  }

  #rarely<Value>(rare: Value, usual: Value): Value {
    return this.#below(20) === 0 ? rare : usual;
  }

  #pick(values: readonly any[]): any {
    return values[this.#below(values.length)];
  }

  /** The generator of Park and Miller. */
  #below(limit: number): number {
    this.#seed = this.#seed * 48271 % 0x7fffffff;
    return Math.floor(this.#seed / 0x7fffffff * limit);
  }
}
