/**
 * Keeps GSO bursts away from ESP while the kernel has `esp4_offload` or `esp6_offload`. With `gso_max_segs 1`, the kernel
 * cuts a burst into packets before a VXLAN device gets it. There are two reasons:
 *
 * - An SA with offload counts a burst as one packet, but takes a sequence number for each segment. Its limits would not
 *   keep a nonce from repeating: see `ipsec/limits.ts`.
 * - Linux 6.12 drops the bursts of a VXLAN device in such an SA, and TCP stalls.
 *
 * An SA gets offload only when it is made, and only if the module is there by then (`x->type_offload`, set below
 * `xfrm_state_construct`). It then keeps the module loaded. So:
 *
 * - A module that comes later changes no SA. Nothing has to be polled, and a stopped agent misses nothing.
 * - A look after an SA was made cannot miss that it has offload. The SA sends nothing until a policy names it, so
 *   {@linkcode BurstPart.beforeSending} looks between the two. An agent that is killed there leaves an unused SA.
 * - While the module is gone, no SA has offload, and the limit can go.
 */
import { messageOf, type Slicer } from "../../base/mod.ts";
import { Connection, dumpLinks, GSO_MAX_SEGS, type Link, setLink } from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { type BurstLimit, type Host, isOnlyFromOwnPort, LINK_GROUP } from "../access/mod.ts";
import { GATEWAY } from "../gateway/mod.ts";
import { type Desired, type KernelPart, maybeSandboxName, type Round } from "../round/mod.ts";

/** Key of the problem, and what it calls the limit. */
const PROBLEM = "bursts";
const TITLE = "the GSO burst limit";

const ADVICE =
  "This host cannot send with new keys until the problem is fixed, as long as esp4_offload " +
  "or esp6_offload is loaded";

/** A device that has to get a different `gso_max_segs`. */
export interface BurstChange extends Pick<Link, "index" | "name"> {
  readonly gsoMaxSegments: number;
}

/** The changes among the links of one namespace. Without offload, it undoes only our own value. Pure. */
export function planBursts(links: readonly Link[], hasOffload: boolean): readonly BurstChange[] {
  return links
    .filter((link) => sendsInEsp(link) && (link.gsoMaxSegments === 1) !== hasOffload)
    .map(({ index, name }) => ({ index, name, gsoMaxSegments: hasOffload ? 1 : GSO_MAX_SEGS }));
}

/** Policies know such a device by its source port. One of an earlier release may have either range. */
function sendsInEsp({ group, info }: Link): boolean {
  return group === LINK_GROUP && info?.kind === "vxlan" &&
    (isOnlyFromOwnPort(info, "excluded") || isOnlyFromOwnPort(info, "included"));
}

/** Sets the limit on the devices that exist. The parts that make devices ask it for their value. */
export class BurstPart implements KernelPart, BurstLimit {
  readonly #host: Host;
  readonly #slicer: Slicer;
  #hasLooked = false;
  #hasOffload = false;
  #encrypts = false;
  /** `right`: all devices agree with `#hasOffload`. `was-right`: they did, and are due to be read again. */
  #devices: "unknown" | "was-right" | "right" = "unknown";

  constructor(host: Host, slicer: Slicer) {
    this.#host = host;
    this.#slicer = slicer;
  }

  /** Whether the kernel had the offload of ESP at the last look. */
  get hasOffload(): boolean {
    return this.#hasOffload;
  }

  get gsoMaxSegments(): number | undefined {
    return this.#hasOffload ? 1 : undefined;
  }

  /** The kernel does not notify of this attribute. */
  readAgain(): void {
    if (this.#hasOffload && this.#devices === "right") this.#devices = "was-right";
  }

  /** The limit does not reach the receiving half of the modules. `tests/bench/cost/forgery.ts` shows what that lets pass. */
  faults(): readonly KnownFault[] {
    return this.#hasOffload && this.#encrypts
      ? [{ code: "esp-offload", subject: null, arguments: {} }]
      : [];
  }

  async plan({ desired }: Round): Promise<readonly string[]> {
    if (!encrypts(desired)) return [];
    await this.#lookAtModules();
    if (this.#devices === "right") return [];
    const lines: string[] = [];
    const failures = await this.#inNamespaces((name, connection) => {
      lines.push(...this.#due(connection).map((change) => `${name}: ${formatChange(change)}`));
    });
    return [...lines, ...failures];
  }

  async apply(round: Round): Promise<void> {
    this.#encrypts = encrypts(round.desired);
    if (!this.#encrypts || round.problems.has(PROBLEM)) return;
    const failures = await this.#correct((name, line) =>
      round.note(name, 1, this.#devices === "was-right" ? [line] : [])
    );
    round.problems.set(PROBLEM, TITLE, failures);
  }

  /**
   * To be called after SAs were made, and before a policy sends through them.
   *
   * @returns why no policy may do that; null when it may
   */
  async beforeSending(): Promise<string | null> {
    const [failure = null] = await this.#correct(() => {});
    return this.#hasOffload ? failure : null;
  }

  async #lookAtModules(): Promise<void> {
    const look = () => this.#host.hasEspOffload();
    // Only the first look waits for files. A later one must not begin a new slice, because it keeps the thread.
    const hasOffload = await (this.#hasLooked ? look() : this.#slicer.offThread(look));
    this.#hasLooked = true;
    if (hasOffload !== this.#hasOffload) this.#devices = "unknown";
    this.#hasOffload = hasOffload;
  }

  /** @returns why some devices may not be right */
  async #correct(onDone: (namespace: string, line: string) => void): Promise<readonly string[]> {
    await this.#lookAtModules();
    if (this.#devices === "right") return [];
    const failures = await this.#inNamespaces((name, connection) => {
      const changes = this.#due(connection);
      for (const change of changes) {
        connection.request(setLink(change.index, { gsoMaxSegments: change.gsoMaxSegments }));
        onDone(name, formatChange(change));
      }
      // A kernel acknowledges attributes that it does not know.
      const [ignored] = changes.length === 0 ? [] : this.#due(connection);
      if (ignored !== undefined) throw new Error(`the kernel ignores ${formatChange(ignored)}`);
    });
    this.#devices = failures.length === 0 ? "right" : "unknown";
    return this.#hasOffload ? failures.map((failure) => `${failure}. ${ADVICE}`) : failures;
  }

  #due(connection: Connection): readonly BurstChange[] {
    return planBursts(connection.dump(dumpLinks({ kind: "vxlan" })), this.#hasOffload);
  }

  /**
   * Visits each namespace that may have such devices, also those that no other part has opened yet.
   *
   * @returns why some visits failed
   */
  async #inNamespaces(
    visit: (name: string, connection: Connection) => void,
  ): Promise<readonly string[]> {
    const failures: string[] = [];
    for (const name of this.#host.listNamed()) {
      if (name !== GATEWAY && !maybeSandboxName(name)) continue;
      try {
        this.#inNamespace(name, (connection) => visit(name, connection));
      } catch (error) {
        failures.push(`${name}: ${messageOf(error)}`);
      }
      await this.#slicer.pause();
    }
    return failures;
  }

  #inNamespace(name: string, visit: (connection: Connection) => void): void {
    const namespace = this.#host.openNamed(name);
    if (namespace === null) return;
    let connection: Connection | null = null;
    try {
      connection = new Connection(this.#host.openTransport(namespace));
      visit(connection);
    } finally {
      connection?.close();
      namespace.close();
    }
  }
}

function encrypts({ networks, transit, far }: Desired): boolean {
  return transit !== undefined || far !== undefined ||
    networks.some(({ encryption }) => encryption !== null);
}

function formatChange({ name, gsoMaxSegments }: BurstChange): string {
  return `link set ${name} gso_max_segs ${gsoMaxSegments}`;
}
