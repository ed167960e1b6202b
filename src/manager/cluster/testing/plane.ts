// The base for tests of both halves of the control plane: a real store in a temporary directory, the
// real authority, and clocks that a test can turn by hand.
import {
  type Bytes,
  type Clock,
  decodeBase64url,
  encodeBase64url,
  encodeUtf8,
  type Id,
  type Principal,
  type Random,
  sha256,
} from "../../../base/mod.ts";
import { realClock } from "../../../base/testing/clock.ts";
import { keepingLogger, type LogLine } from "../../../base/testing/logger.ts";
import {
  checkCsr,
  createKeyAndCsr,
  hashSecret,
  type KeyAndCsr,
  parseToken,
} from "../../../lib/ca/mod.ts";
import type {
  Command,
  CommandBodies,
  CommandKind,
  Network,
  NewEndpoint,
  NodeFacts,
  NodeReport,
  Settings,
} from "../../../model/mod.ts";
import { type Applied, type CommandValues, encodeSnapshot, valueOf } from "../../state/mod.ts";
import { createStore, openSingleStore, type Store } from "../../store/mod.ts";
import { Issuer } from "../join/issuer.ts";
import {
  ClusterMachine,
  ControlPlane,
  foundCluster,
  type Founded,
  recoverStore,
  RejectedError,
} from "../mod.ts";

export const testRandom: Random = {
  bytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  below: (limit) => Math.floor(Math.random() * limit),
};

export { keepingLogger, type LogLine };

/** Facts of a test host. Each name has an address of its own. */
export function factsOf(hostname: string, facts: Partial<NodeFacts> = {}): NodeFacts {
  const [third = 0, fourth = 0] = sha256(encodeUtf8(hostname));
  return {
    hostname,
    controlAddress: "127.0.0.1:7443",
    vtepAddress: `127.1.${third}.${fourth}`,
    underlayMtuBytes: 1500,
    hostRoutes: [],
    encryption: "unavailable (a test)",
    gateway: "ok",
    agentVersion: "0.0.0",
    featureLevel: 1,
    ...facts,
  };
}

/**
 * Writes a command as this principal, and returns its value.
 *
 * @throws {RejectedError} when the state rejects it
 */
export async function commit<Kind extends CommandKind>(
  plane: ControlPlane,
  principal: Principal,
  command: Command & { readonly kind: Kind },
): Promise<CommandValues[Kind]> {
  const requestId = plane.newId();
  const origin = { principal, requestId, from: plane.steadyMs(), bodyHash: requestId };
  const outcome = await plane.leader().write({ ...origin, command });
  if (!outcome.ok) throw new RejectedError(outcome.rejection);
  return valueOf(command.kind, outcome.value);
}

let reportNumber = 0;

export function reportOf(facts: NodeFacts, report: Partial<NodeReport> = {}): NodeReport {
  return {
    v: 1,
    received: null,
    applied: null,
    attached: [],
    gone: [],
    lastError: null,
    number: ++reportNumber,
    bootKey: null,
    epochs: [],
    ipsec: null,
    unguarded: [],
    pathRevision: 1,
    facts,
    ...report,
  };
}

/** A member of a {@linkcode TestPlane} that is only in the state. */
export interface TestMember {
  readonly id: Id;
  readonly facts: NodeFacts;
  readonly key: KeyAndCsr;
  readonly certificate: Bytes;
}

/** A cluster of one manager, without a network around it. */
export class TestPlane implements AsyncDisposable {
  readonly directory: string;
  readonly lines: LogLine[] = [];
  readonly removed: Id[] = [];
  readonly founded: Founded;
  readonly key: KeyAndCsr;
  readonly clock: Clock;
  machine = new ClusterMachine();
  store: Store<Applied>;
  plane: ControlPlane;

  private constructor(clock: Clock, directory: string, key: KeyAndCsr, founded: Founded) {
    this.directory = directory;
    this.clock = clock;
    this.key = key;
    this.founded = founded;
    [this.store, this.plane] = this.#open();
  }

  static async found(
    options: {
      readonly clock?: Clock;
      readonly settings?: Partial<Settings>;
      readonly facts?: NodeFacts;
    } = {},
  ): Promise<TestPlane> {
    const { clock = realClock, settings = {}, facts = factsOf("first") } = options;
    const directory = Deno.makeTempDirSync({ prefix: "agent-cluster-" });
    const key = createKeyAndCsr();
    const founded = await foundCluster({
      directory: `${directory}/store`,
      clock,
      random: testRandom,
      csr: key.csr,
      facts,
      settings,
    });
    return new TestPlane(clock, directory, key, founded);
  }

  get manager(): Principal {
    return { kind: "node", id: this.founded.nodeId, role: "manager" };
  }

  /** Like the end of the process, and the start of a new one. */
  async restart(): Promise<void> {
    await this.plane.close();
    await this.store.close();
    this.machine = new ClusterMachine();
    [this.store, this.plane] = this.#open();
  }

  /** Like {@linkcode TestPlane.restart}, with a recovery of the disk in between. */
  async recover(): Promise<void> {
    await this.plane.close();
    await this.store.close();
    const [from, to] = [`${this.directory}/store`, `${this.directory}/store.new`];
    const ports = { clock: this.clock, random: testRandom };
    recoverStore({ from, to, nodeId: this.founded.nodeId, ...ports });
    Deno.removeSync(from, { recursive: true });
    Deno.renameSync(to, from);
    this.machine = new ClusterMachine();
    [this.store, this.plane] = this.#open();
  }

  /** Notes the present state. The result returns the cluster to it as a new incarnation, with the same manager. */
  checkpoint(): () => Promise<void> {
    const [snapshot, { incarnation }] = [encodeSnapshot(this.plane.state), this.plane.state];
    return async () => {
      await this.plane.close();
      await this.store.close();
      const directory = `${this.directory}/store`;
      Deno.removeSync(directory, { recursive: true });
      const founder = this.founded.nodeId;
      createStore({ directory, incarnation, random: testRandom, founder, snapshot });
      this.machine = new ClusterMachine();
      [this.store, this.plane] = this.#open();
      await this.recover();
    };
  }

  /** The secret of a new token. */
  async token(
    token: Partial<
      Pick<CommandBodies["token.create"], "role" | "lifetimeMs" | "uses" | "removeAfterMs">
    > = {},
  ): Promise<{ readonly id: Id; readonly text: string; readonly secret: Uint8Array }> {
    const id = this.plane.newId();
    const { text } = await this.plane.leader().createToken({
      token: { id, role: "worker", lifetimeMs: 3_600_000, uses: 1, ...token },
      principal: this.manager,
      requestId: this.plane.newId(),
      from: this.plane.steadyMs(),
      bodyHash: id,
    });
    if (text === null) throw new Error("there is a token");
    return { id, text, secret: parseToken(text).secret };
  }

  /** Adds a member without the checks of admission, for tests of later steps. */
  async member(
    hostname: string,
    role: "worker" | "manager" = "worker",
    more: Partial<NodeFacts> = {},
    place: { readonly site?: string } = {},
  ): Promise<TestMember> {
    const [key, token] = [createKeyAndCsr(), await this.token({ role })];
    const id = this.plane.newId();
    const facts = factsOf(hostname, more);
    const issuer = new Issuer(this.clock, testRandom);
    const { publicKey } = checkCsr(key.csr);
    const certificate = await issuer.issueNode(this.plane.state, { id, role, publicKey });
    await commit(this.plane, { kind: "anonymous" }, {
      kind: "node.join",
      body: {
        secretHash: hashSecret(token.secret),
        node: { id, role, labels: {}, facts, certificate, ...place },
      },
    });
    return { id, facts, key, certificate: decodeBase64url(certificate.certificate) };
  }

  network(name: string, more: Pick<Network, "kubernetes"> = {}): Promise<Network> {
    return commit(this.plane, this.manager, {
      kind: "network.create",
      body: { id: this.plane.newId(), name, labels: {}, allowedNodes: "any", ...more },
    });
  }

  /** Makes an encrypted network. */
  async encrypted(name: string, rotationIntervalMs?: number): Promise<Network> {
    const outcome = await this.plane.leader().createNetwork({
      ...this.origin(),
      network: {
        id: this.plane.newId(),
        name,
        labels: {},
        allowedNodes: "any",
        encryption: rotationIntervalMs === undefined ? {} : { rotationIntervalMs },
      },
    });
    if (!outcome.ok) throw new Error(outcome.rejection.message);
    return valueOf("network.create", outcome.value);
  }

  /** The origin of a request that is made on the manager. */
  origin() {
    const requestId = this.plane.newId();
    const from = this.plane.steadyMs();
    return { principal: this.manager, requestId, from, bodyHash: requestId };
  }

  /** Makes an endpoint on a node, and returns its id. */
  async endpoint(
    networkId: Id,
    nodeId: Id,
    name?: string,
    more: Pick<NewEndpoint, "aliases" | "ports"> = {},
  ): Promise<Id> {
    const id = this.plane.newId();
    const endpoint = { id, networkId, nodeId, ...(name === undefined ? {} : { name }), ...more };
    await commit(this.plane, this.manager, {
      kind: "endpoints.create",
      body: { endpoints: [endpoint] },
    });
    return id;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.plane.close();
    await this.store.close();
    Deno.removeSync(this.directory, { recursive: true });
  }

  #open(): [Store<Applied>, ControlPlane] {
    const { machine, clock } = this;
    const store = openSingleStore<Applied>({
      directory: `${this.directory}/store`,
      machine,
      random: testRandom,
      onFailure: (error) => {
        throw error;
      },
    });
    const plane = new ControlPlane({
      store,
      machine,
      clock,
      random: testRandom,
      logger: keepingLogger(this.lines),
      onRemoved: (ids) => this.removed.push(...ids),
    });
    return [store, plane];
  }
}

/** A CSR for a new key, in base64url. */
export function newCsr(): string {
  return encodeBase64url(createKeyAndCsr().csr);
}
