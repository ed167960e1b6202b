import { type Clock, jsonDigest } from "../../../base/mod.ts";
import type { KnownFault } from "../../../model/mod.ts";
import {
  COMPOSE_LABELS,
  defaultServiceOf,
  isComposeLabel,
  replicaKeysOf,
} from "../../../protocol/mod.ts";
import { formatNames } from "../format_names.ts";
import { definitionsOf } from "./definitions.ts";
import { type ContainerChange, isRunning, type ShownContainer } from "./states.ts";

/** How long labels may differ while an update goes from host to host. */
const UPDATE_MS = 10 * 60_000;
/** Maximum number of different sets of labels in a group that are compared with each other. */
const MAX_VARIANTS = 16;
const RULE = /^traefik\.(http|tcp)\.routers\.[^.]+\.rule$/i;

/** The containers of a group that have the same labels. */
type Variant = readonly ShownContainer[];

const digests = new WeakMap<ShownContainer["metadata"], string>();

/**
 * Finds containers that a proxy takes for one application although their labels disagree. On one host, Docker keeps the names of
 * projects and containers unique. Across hosts nothing does, so two sites in directories called `app` get each other's requests.
 * It also finds those that define one router, service or middleware differently, whatever their projects are called.
 */
export class LabelConflicts {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** The running containers with shared labels, by the name of a service or a definition, and by their IDs. */
  readonly #groups = new Map<string, Map<string, ShownContainer>>();
  readonly #changed = new Set<string>();
  readonly #conflicts = new Map<
    string,
    { readonly containers: string; readonly sinceMs: number }
  >();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  take(changes: readonly ContainerChange[]): void {
    for (const { before, after } of changes) {
      for (const name of groupsOf(before)) {
        const group = this.#groups.get(name);
        if (group?.delete(before?.id ?? "") && group.size === 0) this.#groups.delete(name);
        this.#changed.add(name);
      }
      if (after === null) continue;
      for (const name of groupsOf(after)) {
        this.#groups.getOrInsertComputed(name, () => new Map()).set(after.id, after);
        this.#changed.add(name);
      }
    }
  }

  /** One for each set of containers that disagree. No fault quotes a label, not even the name of a service. */
  faults(): readonly KnownFault[] {
    const nowMs = this.#clock.monotonicMs();
    for (const name of this.#changed) {
      const found = findConflict(name, [...this.#groups.get(name)?.values() ?? []]);
      const { sinceMs = nowMs } = this.#conflicts.get(name) ?? {};
      const names = found.map(({ metadata, host }) => `${metadata.name} on ${host}`);
      if (found.length === 0) this.#conflicts.delete(name);
      else this.#conflicts.set(name, { containers: formatNames(names), sinceMs });
    }
    this.#changed.clear();
    return Map.groupBy(this.#conflicts.values(), ({ containers }) => containers).entries()
      .map(([containers, all]): KnownFault => ({
        code: all.some(({ sinceMs }) => nowMs - sinceMs >= UPDATE_MS)
          ? "labels-conflict"
          : "labels-differ",
        subject: null,
        arguments: { containers },
      })).toArray();
  }
}

/** Its default service counts even if its labels name others, because projects of one name tend to share router names, too. */
function groupsOf(container: ShownContainer | null): readonly string[] {
  if (container === null || !isRunning(container)) return [];
  const { metadata } = container;
  if (ownLabelsOf(container).length === 0 || metadata.labels[COMPOSE_LABELS.oneOff] === "True") {
    return [];
  }
  const services = new Set([`http ${defaultServiceOf(metadata)}`, ...replicaKeysOf(metadata)]);
  return [...services, ...definitionsOf(metadata).keys()];
}

/** The containers that disagree with others of their group. All readers find the same ones. */
function findConflict(name: string, group: readonly ShownContainer[]): readonly ShownContainer[] {
  const byDigest = Map.groupBy(
    group,
    (one) =>
      definitionsOf(one.metadata).get(name) ??
        digests.getOrInsertComputed(
          one.metadata,
          () => jsonDigest(Object.fromEntries(ownLabelsOf(one))),
        ),
  );
  const variants = [...byDigest.keys()].sort().slice(0, MAX_VARIANTS).map((key) =>
    byDigest.get(key) ?? []
  );
  return variants.filter((one) =>
    variants.some((other) => one !== other && disagree(name, one, other))
  )
    .flat();
}

function disagree(name: string, variant: Variant, otherVariant: Variant): boolean {
  const [[one], [other]] = [variant, otherVariant];
  if (one === undefined || other === undefined) return false;
  const places = new Set(
    [...variant, ...otherVariant].map(({ host, networkIds }) => `${host} ${networkIds}`),
  );
  // One host's own Docker would show the same.
  if (places.size === 1) return false;
  if (definitionsOf(one.metadata).has(name)) return true;
  const isBalanced = replicaKeysOf(one.metadata).some((key) =>
    replicaKeysOf(other.metadata).includes(key)
  );
  if (defaultServiceOf(one.metadata) !== defaultServiceOf(other.metadata)) {
    // A canary may well have further labels. But different rules are different sites.
    const [rules, otherRules] = [rulesOf(one), rulesOf(other)];
    return isBalanced && rules !== "" && otherRules !== "" && rules !== otherRules;
  }
  const { labels } = other.metadata;
  // An application can have a router and a service of its own on each host.
  return isBalanced ||
    ownLabelsOf(one).some(([key, value]) => Object.hasOwn(labels, key) && labels[key] !== value);
}

function rulesOf(container: ShownContainer): string {
  return ownLabelsOf(container).flatMap(([key, value]) => RULE.test(key) ? value : []).sort().join(
    "\n",
  );
}

function ownLabelsOf({ metadata }: ShownContainer): readonly (readonly [string, string])[] {
  return Object.entries(metadata.labels).filter(([key]) => !isComposeLabel(key));
}
