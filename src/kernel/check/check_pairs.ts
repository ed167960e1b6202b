import {
  type Clock,
  type Id,
  inTurns,
  parseMac,
  present,
  type Random,
  Slicer,
} from "../../base/mod.ts";
import { Connection, dumpLinks, getLink, type Link, parseXfrmStat } from "../../lib/netlink/mod.ts";
import type { CheckedEsp, CheckedPeer } from "../../model/mod.ts";
import { type FrameChannel, type Host, type Namespace, PROBE_SOURCE } from "../access/mod.ts";
import { FAR_NAMESPACE } from "../far/mod.ts";
import { DETOUR_DEVICES, networkAlias, OWN_DEVICES, sandboxName, VXLAN } from "../round/mod.ts";
import { Conversation, type DueFrame } from "./conversation.ts";
import { PROBE_ETHER_TYPE } from "./frame.ts";
import { type NetworkToCheck, PairCounters, type SaCounts } from "./pair_counters.ts";
import { PeerRoutes, UNROUTED } from "./peer_routes.ts";
import { chooseWays } from "./ways.ts";

/** When to send what is not answered yet. The other end may begin a little later, and packets get lost. */
const SEND_AFTER_MS = [0, 100, 250, 500, 1_000, 2_000];
/** How long a check takes at most. By then all frames that will come have come. */
const END_AFTER_MS = 3_000;
/** The same between sites. Both ends first look for a path, and a lost one takes some seconds to replace. */
const FAR_SEND_AFTER_MS = [0, 250, 500, 1_000, 2_000, 3_000, 4_000, 5_000];
const FAR_END_AFTER_MS = 6_000;
/** How long a full frame may be without an answer before lesser sizes are tried. */
const LESSER_AFTER_MS = 2_000;
/** Maximum number of peers to handle before the thread may be yielded. */
const PEERS_PER_TURN = 32;
/** Maximum number of tries for a frame that seems dropped: the kernel's counters include other packets. */
const SEND_LOOKS = 3;

/** What {@linkcode checkPairs} works with. */
export interface CheckPorts {
  /** The machine. */
  readonly host: Host;
  /** Its time. */
  readonly clock: Clock;
  /** For numbers that cannot be guessed. */
  readonly random: Random;
}

/** The result of {@linkcode checkPairs}. */
export interface PairFindings {
  /** All peers that were to be checked. */
  readonly peers: readonly CheckedPeer[];
  /** How much the kernel's counters of refusals have grown meanwhile, on the whole host. */
  readonly refused: ReadonlyMap<string, number>;
  /** By far peer that has not answered a full frame: the largest of the lesser sizes that it has answered. */
  readonly largestBytes: ReadonlyMap<Id, number>;
}

/**
 * Sends small and full-size frames through the VXLAN device to each peer, and receives theirs. Meanwhile it
 * counts what IPsec does with them. The frames go to addresses of real endpoints, so they use the same
 * forwarding entries and cached routes as workloads' packets. The check opens no policy or firewall: what is
 * blocked stays blocked.
 *
 * It takes a moment when all is well, and three seconds when something is not; six between sites.
 *
 * @param checkId the same at both ends
 * @throws when the network is not up on this host
 */
export async function checkPairs(
  ports: CheckPorts,
  network: NetworkToCheck,
  checkId: Id,
): Promise<PairFindings> {
  const check = PairCheck.open(ports, network, checkId);
  try {
    return await check.run();
  } finally {
    check.close();
  }
}

class PairCheck {
  readonly #ports: CheckPorts;
  readonly #network: NetworkToCheck;
  readonly #conversation: Conversation;
  readonly #opened: { close(): void }[] = [];
  readonly #sandbox: Connection;
  readonly #underlay: Namespace;
  readonly #route: Connection;
  readonly #counters: PairCounters;
  readonly #vxlan: Link;
  readonly #frames: FrameChannel;
  /** At the bridge; null: the check has no bursts. */
  readonly #bursts: FrameChannel | null;
  readonly #complete = Promise.withResolvers<void>();
  #failure: Error | null = null;

  static open(ports: CheckPorts, network: NetworkToCheck, checkId: Id): PairCheck {
    const opened: { close(): void }[] = [];
    try {
      return new PairCheck(ports, network, checkId, opened);
    } catch (error) {
      for (const one of opened.reverse()) one.close();
      throw error;
    }
  }

  private constructor(
    ports: CheckPorts,
    network: NetworkToCheck,
    checkId: Id,
    opened: { close(): void }[],
  ) {
    this.#ports = ports;
    this.#network = network;
    this.#opened = opened;
    const { host, random } = ports;
    const { self: { nodeId }, mtuBytes, countFrames, sendsBurst } = network;
    const peers = chooseWays(network, host.processors(), random);
    const ends = { checkId, nodeId, mtuBytes, countFrames, sendsBurst, peers, ...network.far };
    this.#conversation = new Conversation(ends, random);
    const sandbox = this.#keep(openSandbox(host, network.name));
    this.#sandbox = this.#keep(new Connection(host.openTransport(sandbox)));
    const own = this.#keep(openUnderlay(host, network));
    this.#underlay = own;
    this.#route = this.#keep(new Connection(host.openTransport(own)));
    const xfrm = network.encryption === null
      ? null
      : this.#keep(new Connection(host.openXfrmTransport(own)));
    this.#counters = new PairCounters(xfrm, network);
    this.#vxlan = vxlanOf(this.#sandbox, network);
    this.#frames = this.#keep(
      host.openFrames(
        sandbox,
        {
          interfaceIndex: this.#vxlan.index,
          etherType: PROBE_ETHER_TYPE,
          orSource: sendsBurst && parseMac(PROBE_SOURCE),
        },
        {
          onFrame: (frame) => this.#hear(frame),
          onLost: () =>
            this.#fail(new Error(`${network.name}'s VXLAN device went down during the check`)),
        },
      ),
    );
    this.#bursts = sendsBurst ? this.#keep(this.#openBursts(sandbox)) : null;
  }

  /** The kernel counts the segments of such a burst at its first device. Only the next one can hold it to `gso_max_segs`. */
  #openBursts(sandbox: Namespace): FrameChannel {
    const bridge = this.#vxlan.master;
    if (bridge === null) {
      throw new Error(`${this.#network.name}'s VXLAN device is not attached to a bridge`);
    }
    const what = { interfaceIndex: bridge, etherType: PROBE_ETHER_TYPE, hasVirtioHeader: true };
    return this.#ports.host.openFrames(sandbox, what, { onFrame: () => {}, onLost: () => {} });
  }

  async run(): Promise<PairFindings> {
    const { clock } = this.#ports;
    const refusals = this.#refusals();
    const before = await this.#countAll();
    const isFar = this.#network.far !== undefined;
    const cancels = (isFar ? FAR_SEND_AFTER_MS : SEND_AFTER_MS).map((afterMs) =>
      clock.schedule(afterMs, () => void this.#send(afterMs))
    );
    cancels.push(
      clock.schedule(isFar ? FAR_END_AFTER_MS : END_AFTER_MS, () => this.#complete.resolve()),
    );
    if (this.#conversation.isComplete) this.#complete.resolve();
    await this.#complete.promise;
    for (const cancel of cancels) cancel();
    if (this.#failure !== null) throw this.#failure;
    const after = await this.#countAll();
    const refused = new Map<string, number>();
    for (const [name, count] of this.#refusals()) {
      const more = count - (refusals.get(name) ?? 0);
      if (more > 0) refused.set(name, more);
    }
    const peers = await this.#findings(before, after);
    const largestBytes = new Map<Id, number>();
    for (const { nodeId, answered } of peers) {
      const bytes = answered.full === "all" ? null : this.#conversation.largestLesser(nodeId);
      if (bytes !== null) largestBytes.set(nodeId, bytes);
    }
    return { peers, refused, largestBytes };
  }

  close(): void {
    for (const one of this.#opened.reverse()) one.close();
  }

  #keep<T extends { close(): void }>(one: T): T {
    this.#opened.push(one);
    return one;
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#complete.resolve();
  }

  #hear(frame: Uint8Array): void {
    this.#put(this.#conversation.hear(frame));
    if (this.#conversation.isComplete) this.#complete.resolve();
  }

  async #send(afterMs: number): Promise<void> {
    const { peers } = this.#network;
    const slicer = new Slicer(this.#ports.clock);
    for (let start = 0; start < peers.length; start += PEERS_PER_TURN) {
      const some = peers.slice(start, start + PEERS_PER_TURN);
      this.#put(
        some.flatMap(({ nodeId }) =>
          afterMs === 0 ? this.#conversation.begin(nodeId) : this.#conversation.due(nodeId)
        ),
      );
      if (afterMs >= LESSER_AFTER_MS) {
        this.#put(some.flatMap(({ nodeId }) => this.#conversation.lesser(nodeId)));
      }
      await slicer.pause();
    }
  }

  /**
   * Sends each frame from its processor. Changing the processor takes some µs, so frames of one processor go
   * together.
   */
  #put(due: readonly DueFrame[]): void {
    const { host } = this.#ports;
    try {
      for (const [processor, frames] of Map.groupBy(due, (one) => one.processor)) {
        const send = () => {
          for (const { frame, isBurst } of frames) {
            (isBurst ? this.#bursts : this.#frames)?.send(frame);
          }
        };
        if (processor === null) send();
        else host.onProcessor(processor, send);
      }
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  async #countAll(): Promise<ReadonlyMap<Id, SaCounts>> {
    const counts = new Map<Id, SaCounts>();
    await this.#eachPeer((peer) => {
      const count = this.#counters.count(peer);
      if (count !== null) counts.set(peer.nodeId, count);
    });
    return counts;
  }

  async #findings(
    before: ReadonlyMap<Id, SaCounts>,
    after: ReadonlyMap<Id, SaCounts>,
  ): Promise<readonly CheckedPeer[]> {
    const { host } = this.#ports;
    const routes = this.#network.far === undefined
      ? PeerRoutes.look(host, this.#underlay, this.#route, this.#network)
      : null;
    const peers: CheckedPeer[] = [];
    await this.#eachPeer(({ nodeId, vtepAddress }) => {
      const exchanged = this.#conversation.exchanged(nodeId);
      const [was, is] = [before.get(nodeId), after.get(nodeId)];
      peers.push({
        nodeId,
        ...exchanged,
        hasSent: exchanged.answered.small === "all" || this.#isSent(nodeId),
        ...routes?.to(vtepAddress) ?? UNROUTED,
        esp: was === undefined || is === undefined ? null : espBetween(was, is),
      });
    });
    return peers;
  }

  /**
   * Whether the kernel sends the frames that are put into the VXLAN device for this peer. It counts a dropped
   * or failed frame before the call that sends it returns.
   */
  #isSent(nodeId: Id): boolean {
    const lost = () => {
      const { statistics } = this.#sandbox.get(getLink(this.#vxlan.index));
      const { sendDropped, sendErrors } = present(statistics, "statistics of a link");
      return sendDropped + sendErrors;
    };
    const [first] = this.#conversation.due(nodeId);
    if (first === undefined) return true;
    for (let look = 0; look < SEND_LOOKS; look++) {
      const before = lost();
      this.#put([first]);
      if (lost() === before) return true;
    }
    return false;
  }

  #refusals(): ReadonlyMap<string, number> {
    if (this.#network.encryption === null || this.#network.far !== undefined) return new Map();
    const text = this.#ports.host.readHostNetFile("xfrm_stat");
    return text === null ? new Map() : parseXfrmStat(text);
  }

  #eachPeer(action: (peer: NetworkToCheck["peers"][number]) => void): Promise<void> {
    const slicer = new Slicer(this.#ports.clock);
    const turns = { perTurn: PEERS_PER_TURN, pause: () => slicer.pause() };
    return inTurns(this.#network.peers, turns, action);
  }
}

function espBetween(before: SaCounts, after: SaCounts): CheckedEsp {
  const out = [...after.outPackets].map(([epoch, count]) =>
    [epoch, count - (before.outPackets.get(epoch) ?? 0)] as const
  ).filter(([, count]) => count > 0);
  return {
    outPackets: out.reduce((sum, [, count]) => sum + count, 0),
    outEpochs: out.map(([epoch]) => epoch),
    // An SA may have been deleted meanwhile, with its counters.
    inPackets: Math.max(0, after.inPackets - before.inPackets),
    integrityFailures: Math.max(0, after.integrityFailures - before.integrityFailures),
    replays: Math.max(0, after.replays - before.replays),
    inEpochs: after.inEpochs,
  };
}

function openSandbox(host: Host, name: string): Namespace {
  const sandbox = host.openNamed(sandboxName(name));
  if (sandbox === null) {
    throw new Error(`${name} is not up on this host: its namespace is missing`);
  }
  return sandbox;
}

/** The namespace that has the VXLAN device's socket, and the SAs. */
function openUnderlay(host: Host, { far }: NetworkToCheck): Namespace {
  const namespace = far === undefined ? host.openHostNamespace() : host.openNamed(FAR_NAMESPACE);
  if (namespace !== null) return namespace;
  throw new Error(`this host cannot reach other sites: the namespace ${FAR_NAMESPACE} is missing`);
}

function vxlanOf(sandbox: Connection, { id, name, far, byDetour }: NetworkToCheck): Link {
  const links = sandbox.dump(dumpLinks());
  const near = links.find((link) => link.name === VXLAN);
  const wanted = (byDetour ? DETOUR_DEVICES : OWN_DEVICES)[far === undefined ? "near" : "far"];
  const found = links.find((link) => link.name === wanted.name);
  if (near?.alias === networkAlias(id) && found?.up) return found;
  const device = far === undefined ? "VXLAN device" : "VXLAN device for other sites";
  throw new Error(
    `${name} is not up on this host: its ${device} is ${found === undefined ? "gone" : "down"}`,
  );
}
