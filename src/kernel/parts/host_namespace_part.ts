import { Cidr } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import { formatStep, hasIpv6, type Host } from "../access/mod.ts";
import {
  containerShare,
  containerShare6,
  type GuardSupport,
  type VerifiedContainer,
} from "../filters/mod.ts";
import type { HostNamespace } from "../host_namespace/mod.ts";
import type { DesiredEndpoint, KernelPart, Round } from "../round/mod.ts";
import type { SubnetPart } from "./subnet_part.ts";

/** What a {@linkcode HostNamespacePart} asks. */
interface Sources {
  readonly host: Host;
  readonly support: Pick<GuardSupport, "lacks">;
  /** It looks first. */
  readonly subnets: Pick<SubnetPart, "guard">;
  /** It looks first, too. */
  readonly senders: {
    readonly verified: readonly VerifiedContainer[];
    readonly isolatesPorts: boolean;
  };
}

/** The turn of the {@linkcode HostNamespace} in a round. It comes before all links that its table guards. */
export class HostNamespacePart implements KernelPart {
  readonly #owner: HostNamespace;
  readonly #sources: Sources;
  #hasIpv6: boolean | undefined;

  constructor(owner: HostNamespace, sources: Sources) {
    this.#owner = owner;
    this.#sources = sources;
  }

  get hasWork(): boolean {
    return this.#owner.hasWork;
  }

  /** Why a container must not be attached now; null when it may. */
  refusal({ isContainer }: DesiredEndpoint): string | null {
    const failure = isContainer && !this.#sources.support.lacks("members")
      ? this.#owner.failureOf(4)
      : null;
    return failure && `the kernel rejected the filter for container traffic: ${failure}`;
  }

  readAgain(): void {
    this.#owner.readAgain();
  }

  poll(): readonly string[] {
    this.#owner.poll();
    return [];
  }

  /** Containers have no part of their own. */
  look({ desired }: Round): Promise<void> {
    const { host, support, subnets, senders } = this.#sources;
    const forwarded = subnets.guard?.forwarded ??
      desired.subnets.forwarded?.map((prefix) => Cidr.parse(prefix)) ?? [];
    const share = support.lacks("members")
      ? null
      : containerShare(desired, forwarded, senders.verified);
    if (share !== null) this.#hasIpv6 ??= hasIpv6(host);
    this.#owner.offer("containers", 4, share);
    this.#owner.offer("containers", 6, share && this.#hasIpv6 ? containerShare6(desired) : null);
    return Promise.resolve();
  }

  plan(): Promise<readonly string[]> {
    return Promise.resolve(this.#owner.preview().flatMap(formatStep));
  }

  async apply(round: Round): Promise<void> {
    const failures = await this.#owner.keep(round);
    round.problems.set("host namespace", "the agent's rules in the host's namespace", failures);
  }

  faults(): readonly KnownFault[] {
    const unfiltered = this.#sources.senders.isolatesPorts ? [] : this.#owner.unfilteredBridges;
    return [
      ...this.#owner.alarms.flatMap((alarm) => faultIf("firewall-drops", alarm)),
      ...unfiltered.map((subject): KnownFault => ({
        code: "bridge-unfiltered",
        subject,
        arguments: {},
      })),
    ];
  }

  close(): void {
    this.#owner.close();
  }
}
