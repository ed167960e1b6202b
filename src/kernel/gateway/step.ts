import type { Id, IpAddress } from "../../base/mod.ts";
import type { NewLink, Request } from "../../lib/netlink/mod.ts";
import { type FirewalldChange, formatFirewalldChange } from "./firewalld.ts";
import type { ForeignChange } from "./firewalls.ts";
import type { FoundGateway } from "./found.ts";
import { GATEWAY, HOST_LINK } from "./names.ts";
import type { Setting } from "./settings.ts";

/** Where something is changed: in the gateway's namespace, in the host's, or in that of a workload. */
export type StepPlace = "gateway" | "host" | Id;

/** Flows that have to meet the rules again. */
export type EndedFlows = MisledFlows | UntranslatedFlows;

/** Flows that began while a rule was missing: those to these ports, and those that leave with the gateway's own address. */
export interface UntranslatedFlows {
  /** 17 for UDP. */
  readonly protocol: number;
  readonly ports: readonly number[];
  /** The addresses of the namespace. A flow to a different one only passes through. */
  readonly addresses: readonly IpAddress[];
}

/** Flows to a port of the host that leads elsewhere now, or nowhere. */
export interface MisledFlows {
  /** 6 for TCP, 17 for UDP. */
  readonly protocol: number;
  readonly hostPort: number;
  /** Only those to this address: the port still leads to others. Null: all of them. */
  readonly target: IpAddress | null;
  /** Only those with this mark: they go on to that peer. */
  readonly mark?: number;
}

/** One change that is due. */
export type Step =
  /** Makes the gateway's namespace, marked as ours. */
  | { readonly kind: "make-gateway" }
  /** Deletes it with all its links. */
  | { readonly kind: "remove-gateway" }
  /** Makes a VXLAN device in the gateway. The request goes to the namespace that is to have its socket. */
  | { readonly kind: "make-tunnel"; readonly from: "host" | "far"; readonly link: NewLink }
  | {
    readonly kind: "setting";
    readonly place: StepPlace;
    readonly name: string;
    readonly value: string;
  }
  /** Settings of the host, with nothing in between: what is true after some of them must not last. */
  | {
    readonly kind: "host-settings";
    readonly summary: string;
    readonly settings: readonly Setting[];
  }
  /** Links, addresses, routes and neighbours. */
  | { readonly kind: "request"; readonly place: StepPlace; readonly request: Request }
  /** The same, for something that may be gone already. */
  | { readonly kind: "deletion"; readonly place: StepPlace; readonly request: Request }
  /** Changes of nf_tables: all at once. */
  | {
    readonly kind: "rules";
    readonly place: "gateway" | "host";
    readonly requests: readonly Request[];
  }
  /** The same, in a chain of a different program. It may refuse that. */
  | {
    readonly kind: "foreign-rules";
    /** Name of its table. */
    readonly table: string;
    readonly requests: readonly Request[];
  }
  /** Has firewalld accept the gateway's packets, or no longer. */
  | { readonly kind: "firewalld"; readonly change: FirewalldChange }
  /** See `flows.ts`. */
  | { readonly kind: "end-flows"; readonly place: "gateway" | "host"; readonly flows: EndedFlows }
  /** Something that is not ours is in the way. The steps after it are not done. */
  | { readonly kind: "refuse"; readonly reason: string };

/** The host's rules, those of other programs, and the end of flows that began with former rules. */
export function planHostRules(
  { rules, foreignRules, firewalld, ended }: FoundGateway,
): readonly Step[] {
  const endFlows = (place: "gateway" | "host") =>
    ended[place].map((flows: EndedFlows): Step => ({ kind: "end-flows", place, flows }));
  return [
    ...planRules("host", rules.host),
    // At once: after a failure in between, the next look would find no change of rules.
    ...endFlows("gateway"),
    ...endFlows("host"),
    ...foreignRules.map((change: ForeignChange): Step => ({ kind: "foreign-rules", ...change })),
    ...(firewalld === null ? [] : [{ kind: "firewalld", change: firewalld } as const]),
  ];
}

/** A step for a transaction, unless it is empty. */
export function planRules(
  place: "gateway" | "host",
  requests: readonly Request[],
): readonly Step[] {
  return requests.length === 0 ? [] : [{ kind: "rules", place, requests }];
}

/** For a person, one line for each change. */
export function formatStep(step: Step): readonly string[] {
  switch (step.kind) {
    case "make-gateway":
      return [`${GATEWAY}: netns add`];
    case "remove-gateway":
      return [`${GATEWAY}: netns delete`];
    case "make-tunnel":
      return [`${GATEWAY}: create vxlan link ${step.link.name}`];
    case "refuse":
      return [`${GATEWAY}: refused: ${step.reason}`];
    case "setting":
      return [`${formatPlace(step.place)}: sysctl ${step.name}=${step.value}`];
    case "host-settings":
      return [`host: sysctl ${step.summary}`];
    case "foreign-rules":
      return step.requests.map((request) => `host: ${request.describe()}`);
    case "firewalld":
      return [`host: ${formatFirewalldChange(step.change, HOST_LINK)}`];
    case "end-flows": {
      if ("ports" in step.flows) {
        return [`${formatPlace(step.place)}: end UDP flows that began without a rule`];
      }
      const { protocol, hostPort, target, mark } = step.flows;
      const to = mark === undefined ? target : `the peer with mark 0x${mark.toString(16)}`;
      const which = `${hostPort}${to === null ? "" : ` that go to ${to}`}`;
      return [`${formatPlace(step.place)}: end flows of protocol ${protocol} to port ${which}`];
    }
    case "request":
    case "deletion":
      return [`${formatPlace(step.place)}: ${step.request.describe()}`];
    case "rules":
      return step.requests.map((request) => `${formatPlace(step.place)}: ${request.describe()}`);
  }
}

function formatPlace(place: StepPlace): string {
  if (place === "host") return place;
  return place === "gateway" ? GATEWAY : `workload of endpoint ${place}`;
}
