// Both halves of the control plane in one process: a manager behind real TLS on the loopback, and hosts
// that have joined it. Only the data plane is simulated.
import { type Clock, decodeBase64url, type Id, type Principal } from "../../base/mod.ts";
import { realClock } from "../../base/testing/clock.ts";
import { certificateToPem, type Trust } from "../../lib/ca/mod.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { type Listener, startListener, type TlsIdentity } from "../../lib/tls/mod.ts";
import { principalOf, standingOf } from "../../manager/access/standing.ts";
import { answerUnlisted } from "../../manager/access/unlisted_callers.ts";
import { createClusterApp } from "../../manager/api/mod.ts";
import { managerAddresses } from "../../manager/cluster/mod.ts";
import { commit, factsOf, keepingLogger, TestPlane } from "../../manager/cluster/testing/plane.ts";
import type { NodeFacts, Settings } from "../../model/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { IdentityStore, joinCluster, type JoinClusterOptions, type NodeRecord } from "../mod.ts";
import { type HostOptions, TestHost } from "./host.ts";

export type { HostOptions, TestHost };

/** Intercepts a request on its way to the manager, or the answer on its way back. */
export type Interceptor = (
  request: Request,
  principal: Principal,
  next: () => Promise<Response>,
) => Promise<Response>;

const PASS_ON: Interceptor = (_request, _principal, next) => next();

/** A manager that hosts can join. */
export class JoinableManager implements AsyncDisposable {
  readonly cluster: TestPlane;
  /** Called for every request. */
  intercept: Interceptor = PASS_ON;
  readonly #hosts: TestHost[] = [];
  readonly #listenerClock: Clock;
  #listener: Listener | null = null;
  #identity: TlsIdentity;
  #ownStore: IdentityStore | null = null;

  private constructor(cluster: TestPlane, listenerClock: Clock) {
    this.cluster = cluster;
    this.#listenerClock = listenerClock;
    const { certificate } = cluster.founded;
    this.#identity = {
      privateKeyPem: cluster.key.privateKey,
      certificatePem: certificateToPem(decodeBase64url(certificate)),
    };
  }

  static async start(
    options: {
      readonly settings?: Partial<Settings>;
      readonly facts?: Partial<NodeFacts>;
      /** Clock of the control plane. */
      readonly clock?: Clock;
      /** Clock of the listener. */
      readonly listenerClock?: Clock;
    } = {},
  ): Promise<JoinableManager> {
    const { clock = realClock, listenerClock = realClock, settings = {} } = options;
    const plainVxlanPort = 10_000 + systemRandom.below(9_000);
    const facts = factsOf("first", { controlAddress: "127.0.0.1:1", ...options.facts });
    const cluster = await TestPlane.found({
      clock,
      facts,
      settings: { plainVxlanPort, ...settings },
    });
    const manager = new JoinableManager(cluster, listenerClock);
    await manager.listen(0);
    const { plane, founded, manager: principal } = cluster;
    await commit(plane, principal, {
      kind: "node.describe",
      body: { id: founded.nodeId, facts: { ...facts, controlAddress: manager.address } },
    });
    return manager;
  }

  get plane(): TestPlane["plane"] {
    return this.cluster.plane;
  }

  /** `127.0.0.1:<port>`. */
  get address(): string {
    if (this.#listener === null) throw new Error("the manager does not listen");
    return this.#listener.address;
  }

  get trust(): Trust {
    const { clusterId, root } = this.cluster.founded;
    return { clusterId, roots: [decodeBase64url(root)] };
  }

  setIdentity(identity: TlsIdentity, trust: Trust): void {
    this.#identity = identity;
    this.#listener?.setTrust(trust);
    this.#listener?.setIdentity(identity);
  }

  async listen(port: number): Promise<void> {
    const app = createClusterApp({
      newId: () => this.plane.newId(),
      stateTimeMs: () => this.plane.stateTimeMs(),
      steadyMs: () => this.plane.steadyMs(),
      heard: (id, headers, address) => this.plane.heard(id, headers, address),
      ca: () => ({ ...this.plane.ca(), keyLinks: this.#ownStore?.readKeyLinks() ?? [] }),
      leader: () => this.plane.leader(),
    }, { logger: keepingLogger(this.cluster.lines), agentVersion: "0.0.0" });
    this.#listener = await startListener({
      host: "127.0.0.1",
      port,
      identity: this.#identity,
      trust: this.trust,
      clock: this.#listenerClock,
      logger: keepingLogger(this.cluster.lines),
      limits: { handshakeBurst: 1000 },
      authorize: (peer) => standingOf(principalOf(this.plane.state, peer), peer),
      answerRefused: (request, peer) => answerUnlisted(this.plane, request, peer),
      handle: (request, peer) => {
        const principal = principalOf(this.plane.state, peer);
        return this.intercept(request, principal, () =>
          app.fetch(request, {
            principal,
            address: peer.address,
          }));
      },
    });
  }

  /** Closes the listener. Returns its port. */
  async stopListening(): Promise<number> {
    const port = this.#listener?.port ?? 0;
    await this.#listener?.close();
    this.#listener = null;
    return port;
  }

  /** Removes a member, and ends its connections. */
  async remove(id: Id): Promise<void> {
    await commit(this.plane, this.cluster.manager, { kind: "node.remove", body: { id } });
    this.#listener?.closePeer(id);
  }

  /** Joins a new host, and runs its agent. */
  async join(
    hostname: string,
    options: HostOptions = {},
    joining: Partial<JoinClusterOptions> = {},
  ): Promise<TestHost> {
    const { text } = await this.cluster.token();
    const address = `127.${80 + systemRandom.below(100)}.${systemRandom.below(256)}.1`;
    const facts = factsOf(hostname, {
      controlAddress: `${address}:7443`,
      vtepAddress: address,
      ...options.facts,
    });
    const directory = Deno.makeTempDirSync({ prefix: "agent-node-" });
    const store = new IdentityStore(new StateFiles(directory));
    const record = await joinCluster({
      address: this.address,
      token: text,
      facts,
      store,
      clock: options.joinClock ?? realClock,
      random: systemRandom,
      onStep: () => {},
      tryEncryption: () => Promise.resolve("ok"),
      becomeManager: () => Promise.resolve(),
      transportProbes: options.transportProbes?.(),
      ...joining,
    });
    return this.#takeIn(new TestHost(directory, record, facts, options));
  }

  /** The manager's own host. */
  own(options: HostOptions = {}): TestHost {
    const { clusterId, nodeId, certificate } = this.cluster.founded;
    const directory = Deno.makeTempDirSync({ prefix: "agent-node-" });
    const facts = factsOf("first", { controlAddress: this.address });
    const record: NodeRecord = {
      v: 1,
      clusterId,
      nodeId,
      role: "manager",
      controlAddress: this.address,
      vtepAddress: facts.vtepAddress,
      managers: managerAddresses(this.plane.state),
    };
    const store = new IdentityStore(new StateFiles(directory));
    store.writeTls(
      this.cluster.key.privateKey,
      decodeBase64url(certificate),
      this.trust.roots.map((root) => new Uint8Array(root)),
    );
    store.writeRecord(record);
    this.#ownStore = store;
    return this.#takeIn(
      new TestHost(directory, record, facts, {
        ownLeader: {
          certify: (request) => {
            const principal = { kind: "node", id: nodeId, role: "manager" } as const;
            return this.plane.leader().certify(principal, request);
          },
          leads: () => this.plane.leads,
          fetch: () => Promise.resolve(null),
        },
        onIdentity: (identity, trust) => this.setIdentity(identity, trust),
        ...options,
      }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.#hosts) await host.end();
    await this.stopListening();
    await this.cluster[Symbol.asyncDispose]();
  }

  #takeIn(host: TestHost): TestHost {
    this.#hosts.push(host);
    return host;
  }
}
