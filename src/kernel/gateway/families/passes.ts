import { isSameJson } from "../../../base/mod.ts";
import { hasIpv6 } from "../../access/mod.ts";
import {
  type DesiredGateway,
  type GatewayPort,
  isNeeded,
  relayedPortsOf,
  withoutIpv6Addresses,
} from "../desired.ts";
import type { LookOptions } from "../look.ts";
import { GATEWAY } from "../names.ts";
import { PUBLISHED_AT_HOST } from "../rules/host_share.ts";
import { IPV4, IPV6 } from "./family.ts";
import { type GatewayProblem, Pass, type PassOptions } from "./pass.ts";
import { Relays } from "./relays.ts";

/** What came of all passes. */
export interface PassesResult {
  readonly problems: readonly GatewayProblem[];
  /** Why a port cannot be relayed, for each of those. */
  readonly unrelayed: ReadonlyMap<GatewayPort, string>;
}

/** The passes of both families. That of IPv6 exists only while something needs it, or something is left of it. */
export class Passes {
  readonly #ipv4: Pass;
  readonly #relays: Relays;
  #ipv6: Pass | null = null;
  /** Whether the kernel is known to have nothing of the gateway's IPv6. */
  #isFreeOfIpv6 = false;

  constructor(options: Omit<PassOptions, "family">) {
    this.#ipv4 = new Pass({ ...options, family: IPV4 });
    this.#relays = new Relays(options.host);
  }

  /** Those that exist. */
  get all(): readonly Pass[] {
    return this.#ipv6 === null ? [this.#ipv4] : [this.#ipv4, this.#ipv6];
  }

  /** A failure in IPv6 holds nothing of IPv4 back, except the gateway's removal. */
  async apply(
    desired: DesiredGateway,
    underlays: LookOptions["underlays"],
    onDone: (line: string) => void,
  ): Promise<PassesResult> {
    const { namespaces } = this.#ipv4.options;
    const problems: GatewayProblem[] = [];
    let unrelayed: PassesResult["unrelayed"] = new Map();
    const relayed = desired.ipv6 === undefined ? [] : relayedPortsOf(desired.ipv6);
    this.#relays.keepOnly(relayed);
    for (const [pass, wanted] of this.#due(desired)) {
      const { hasCommon, problems: found } = await pass.apply(wanted, underlays, onDone);
      problems.push(...found.filter((one) => !problems.some((known) => isSameJson(known, one))));
      if (pass === this.#ipv4) this.#ipv6?.settled.hearOfLinks(pass.planned);
      if (!hasCommon) break;
      if (pass === this.#ipv4) continue;
      if (isNeeded(wanted)) {
        unrelayed = this.#relays.open(namespaces.open(GATEWAY).namespace, relayed);
      } else if (found.length === 0) {
        this.#ipv6 = null;
        this.#isFreeOfIpv6 = true;
        namespaces.unwatchIpv6();
      }
    }
    return { problems, unrelayed };
  }

  /** What {@linkcode apply} would do, one line for each change. */
  async preview(
    desired: DesiredGateway,
    underlays: LookOptions["underlays"],
  ): Promise<readonly string[]> {
    const lines: string[] = [];
    for (const [pass, wanted] of this.#due(desired)) {
      // The links that the first pass would make are still missing for the second.
      const known = new Set(lines);
      lines.push(...(await pass.preview(wanted, underlays)).filter((line) => !known.has(line)));
    }
    return lines;
  }

  /** Whether the kernel has something of the gateway's IPv6. */
  hasIpv6Remains(): boolean {
    const { namespaces, hostNamespace } = this.#ipv4.options;
    return namespaces.forwardsIpv6() || hostNamespace.hasSet(6, PUBLISHED_AT_HOST);
  }

  /** Ends the relays. */
  close(): void {
    this.#relays.keepOnly([]);
  }

  /** The passes that are due, in their order. */
  #due(desired: DesiredGateway): readonly (readonly [Pass, DesiredGateway])[] {
    const { options } = this.#ipv4;
    const ipv4 = [this.#ipv4, desired] as const;
    if (this.#ipv6 === null) {
      const isDue = desired.ipv6 !== undefined || !this.#isFreeOfIpv6 && this.hasIpv6Remains();
      this.#isFreeOfIpv6 = !isDue || !hasIpv6(options.host);
      if (this.#isFreeOfIpv6) return [ipv4];
      this.#ipv6 = new Pass({ ...options, family: IPV6 });
    }
    const ipv6 = [this.#ipv6, desired.ipv6 ?? withoutIpv6Addresses(desired.workloads)] as const;
    return isNeeded(desired) ? [ipv4, ipv6] : [ipv6, ipv4];
  }
}
