import { type Clock, type Id, IpAddress, messageOf } from "../../base/mod.ts";
import type { EncryptionStatus, KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import {
  type BlockedPort,
  CarrierExemptions,
  deleteSourceTable,
  type DesiredCarrier,
  FAR_NAMESPACE,
  FarNamespace,
  type FarNamespaceOptions,
  type FarSide,
  type OpenFarSide,
} from "../far/mod.ts";
import type { GuardSupport } from "../filters/mod.ts";
import {
  HostIpsec,
  type HostIpsecOptions,
  type IpsecNetwork,
  type IpsecPreview,
  type KeyRing,
  mergeStatuses,
} from "../ipsec/mod.ts";
import { type IpsecPart, noteOf } from "./ipsec_part.ts";
import { findPortHolders } from "../networks/mod.ts";
import type { Desired, DesiredFar, KernelPart, ReconcileResult, Round } from "../round/mod.ts";

/** What a {@linkcode FarPart} works with. */
export interface FarPartOptions extends Omit<FarNamespaceOptions, "describeHolder"> {
  readonly clock: Clock;
  /** The same as the host's own IPsec has: one journal rules out the keys of both. */
  readonly keys: KeyRing;
  readonly support: Pick<GuardSupport, "lacks">;
  readonly offload: HostIpsecOptions["offload"];
  /** The host's own IPsec, whose reports this part completes. */
  readonly near: Pick<IpsecPart, "status">;
}

/** Key of the problem of the namespace, and what it calls it. */
const PROBLEM = "far side";
const TITLE = "the cross-site tunnel";

const NO_GUARD =
  "the host's kernel does not support the nftables rules that guard it. Boot a kernel with " +
  "full nf_tables support (Linux 5.10 or newer)";

/** No device keeps a block alive: those of the whole namespace never go. */
const NO_PORTS: ReadonlySet<number> = new Set();

/** The far side: its namespace, and a second IPsec in it. It comes before the parts that make devices from there. */
export class FarPart implements KernelPart, FarSide {
  readonly #options: FarPartOptions;
  readonly #namespace: FarNamespace;
  readonly #exemptions: CarrierExemptions;
  /** Lives as long as the namespace is open. */
  #ipsec: HostIpsec | null = null;
  /** Whether the namespace was made right, and nothing has failed since. */
  #wasRight = false;
  #preview: IpsecPreview | null = null;

  constructor(options: FarPartOptions) {
    this.#options = options;
    this.#exemptions = new CarrierExemptions(options.host);
    this.#namespace = new FarNamespace({
      ...options,
      describeHolder: (port) => findPortHolders(options.host, options.connection, port),
    });
  }

  get open(): OpenFarSide | null {
    return this.#namespace.open;
  }

  /** After a failure the namespace waits for the next round over everything. */
  get hasWork(): boolean {
    return (this.#wasRight && this.#namespace.isStale) || this.#ipsec?.hasWork === true;
  }

  readAgain(): void {
    this.#namespace.readAgain();
    this.#ipsec?.readAgain();
  }

  poll(): "all" | readonly string[] {
    this.#namespace.poll();
    return this.#ipsec?.tick() === true ? "all" : [];
  }

  async look(round: Round): Promise<void> {
    const { desired, full, problems } = round;
    try {
      if (full || desired.far !== undefined) this.#namespace.find();
    } catch (error) {
      problems.set(PROBLEM, TITLE, [messageOf(error)]);
    }
    await this.#lookAtIpsec(round);
  }

  plan({ desired: { far } }: Round): Promise<readonly string[]> {
    this.#preview = this.#ipsec?.preview() ?? null;
    const lines: string[] = [];
    try {
      if (far !== undefined) {
        if (this.#options.support.lacks("cleartext")) throw new Error(NO_GUARD);
        lines.push(...this.#namespace.preview(carrierOf(far)));
      }
    } catch (error) {
      lines.push(placed(`refused: ${messageOf(error)}`));
    }
    // What was found is only planned here, so the next round has to do it.
    this.#namespace.readAgain();
    const ofIpsec = [...this.#preview?.host() ?? []];
    for (const network of far?.networks ?? []) {
      const next = this.#preview?.network(network) ?? (() => []);
      ofIpsec.push(...next(), ...next());
    }
    return Promise.resolve([...lines, ...ofIpsec.map(placed)]);
  }

  async apply(round: Round): Promise<void> {
    const { far } = round.desired;
    if (far !== undefined) await this.#correct(far, round);
    const ipsec = this.#ipsec;
    if (ipsec === null) return;
    await this.#exempt(round);
    await ipsec.begin(noteOf(FAR_NAMESPACE, round));
    for (const network of far?.networks ?? []) {
      if (!round.isNewest()) return;
      if (!round.problems.has(problemOf(network.id))) await this.#setUp(ipsec, network, round);
    }
  }

  planSweep({ desired }: Round): readonly string[] {
    const ends = desired.far === undefined && this.#namespace.found !== null;
    const removal = ends ? [`netns delete ${FAR_NAMESPACE}`] : [];
    return [...this.#preview?.host() ?? [], ...removal].map(placed);
  }

  /** By now the other parts have deleted the devices that are no longer desired. */
  async sweep(round: Round): Promise<void> {
    if (this.#namespace.found === null) return;
    const failures: string[] = [];
    try {
      // Also before the end: the SAs would live as long as any process has the namespace open.
      failures.push(...await this.#ipsec?.sweep(noteOf(FAR_NAMESPACE, round)) ?? []);
      if (round.desired.far === undefined) {
        deleteSourceTable(this.#options.host);
        await this.#remove();
        round.note(FAR_NAMESPACE, 1, []);
      }
    } catch (error) {
      failures.push(messageOf(error));
    }
    round.problems.set("far remains", `the cleanup of ${FAR_NAMESPACE}`, failures);
  }

  /** A network that is down on this side is left out. It receives nothing here, and must not stop its near peers. */
  status(desired: Desired): Partial<ReconcileResult> {
    const ipsec = this.#ipsec;
    if (ipsec === null) return {};
    const ofNear = this.#options.near.status(desired);
    const encryption = new Map<Id, EncryptionStatus>(ofNear.encryption);
    const networks = new Map(desired.far?.networks.map((network) => [network.id, network]));
    for (const [id, far] of ipsec.status()) {
      const near = encryption.get(id);
      const live = networks.get(id)?.encryption?.epochs.map(({ epoch }) => epoch);
      if (near === undefined || (live !== undefined && !ipsec.isUp(id))) continue;
      encryption.set(id, mergeStatuses(near, far, live ?? []));
    }
    return { encryption, wornKeys: [...ofNear.wornKeys, ...ipsec.wornKeys] };
  }

  faults(): readonly KnownFault[] {
    const alarm = this.#ipsec?.guardAlarm ?? null;
    return faultIf("cleartext-dropped", alarm && `in the namespace ${FAR_NAMESPACE}, ${alarm}`);
  }

  close(): void {
    this.#closeIpsec();
    this.#namespace.close();
  }

  async #lookAtIpsec({ desired, problems }: Round): Promise<void> {
    const { found } = this.#namespace;
    if (found === null) return;
    const { support, host, slicer, clock, keys, onNews, offload } = this.#options;
    const { namespace, connection } = found;
    this.#ipsec ??= new HostIpsec({
      ...{ host, namespace, connection, slicer, clock, keys, onNews, offload },
      canGuard: () => !support.lacks("cleartext"),
      portsInUse: () => NO_PORTS,
    });
    const due = await this.#ipsec.look(desired.far ?? { ...desired, networks: [], retained: [] });
    // Repair them at once, without waiting.
    for (const id of due) problems.delete(problemOf(id));
  }

  async #correct(far: DesiredFar, round: Round): Promise<void> {
    const carrier = carrierOf(far);
    if (this.#wasRight ? this.#namespace.isRightFor(carrier) : round.problems.has(PROBLEM)) return;
    const failure = await Promise.try(async () => {
      if (this.#options.support.lacks("cleartext")) return NO_GUARD;
      if (this.#namespace.isLost) {
        // The new namespace cannot know that it is a repair.
        if (this.#wasRight) round.note(FAR_NAMESPACE, 0, [`netns add ${FAR_NAMESPACE}`]);
        await this.#remove();
      }
      return await this.#namespace.apply(carrier, round);
    }).catch(messageOf);
    this.#wasRight = failure === null;
    round.problems.set(PROBLEM, TITLE, failure === null ? [] : [failure]);
    if (this.#ipsec === null) await this.#lookAtIpsec(round);
  }

  /**
   * The SAs may come before the network's device. The ICMP error about a packet that finds no socket leaves in ESP or
   * not at all, like everything else here.
   */
  async #setUp(ipsec: HostIpsec, network: IpsecNetwork, round: Round): Promise<void> {
    let failures: readonly string[];
    try {
      if (ipsec.fault !== null) throw new Error(ipsec.fault);
      const steps = ipsec.setUp(network, noteOf(FAR_NAMESPACE, round));
      failures = await steps.beforeDevices();
      if (failures.length === 0) failures = await steps.afterDevices();
    } catch (error) {
      failures = [messageOf(error)];
    }
    round.problems.set(problemOf(network.id), `${network.name} between sites`, failures);
  }

  async #exempt(round: Round): Promise<void> {
    const failures: string[] = [];
    try {
      const pause = () => this.#options.slicer.pause();
      const done = await this.#exemptions.correct(blockedPortsOf(round.desired), pause);
      round.note("host", done.length, []);
    } catch (error) {
      failures.push(messageOf(error));
    }
    round.problems.set(
      "carrier exemptions",
      "the policies that let the outer tunnel pass",
      failures,
    );
  }

  async #remove(): Promise<void> {
    this.#closeIpsec();
    this.#wasRight = false;
    await this.#namespace.remove();
  }

  #closeIpsec(): void {
    this.#ipsec?.close();
    this.#ipsec = null;
  }
}

function carrierOf(
  { host: { index }, mtuBytes, hasIpv6 = false, isRelay, copiesDscp = false }: DesiredFar,
): DesiredCarrier {
  return { index, mtuBytes, hasIpv6, isRelay, copiesDscp };
}

/** Those of the host's namespace, while it has a far side. */
function blockedPortsOf({ far, host, networks, gateway }: Desired): readonly BlockedPort[] {
  if (far === undefined) return [];
  const { family } = IpAddress.parse(host.vtepAddress);
  return [
    ...networks.filter(({ encryption }) => encryption !== null),
    ...gateway.tunnels.filter(({ way }) => way === "sealed"),
  ].map(({ port }) => ({ family, port }));
}

function problemOf(network: Id): string {
  return `far ${network}`;
}

function placed(line: string): string {
  return `${FAR_NAMESPACE}: ${line}`;
}
