/** What `agent apply` does beyond its usual steps, for a file of Compose. Only such a file loads this module. */
import { findUnmet, howToProtect, messageOf } from "../../../../base/mod.ts";
import type { OperatorLimits, ServiceTerms } from "../../../../model/mod.ts";
import {
  clusterNameOf,
  DOCKER_DRIVER,
  formatServiceIngresses,
  formatServicePort,
  isWithinLimits,
  shellWord,
} from "../../../../protocol/mod.ts";
import type { NetworkSpec, NetworkView } from "../../../../protocol/schema/mod.ts";
import {
  type ComposeEdit,
  formatOverride,
  readOverrideHead,
  setting,
  withPorts,
} from "../../../spec/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { ownLimits } from "../../api/limited_operator.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Ports } from "../../ports.ts";
import type { ComposeInput } from "./compose.ts";
import { forLimitedOperator, withOwnPorts } from "./compose_limits.ts";
import { findNamesakes } from "./compose_namesakes.ts";
import { withWildcardRecords } from "./compose_records.ts";

/** What a user has to know after a Compose file was applied. */
export interface ComposeAdvice {
  /** What has to change in the file. */
  readonly edits: readonly string[];
  readonly ignored: readonly string[];
  /** The override file that has all other edits. */
  readonly override?: string;
}

/** The flags of the command. */
export interface ComposeFlags {
  readonly hasServices: boolean;
  readonly writesOverride: boolean;
}

type Findings = { readonly edits: readonly ComposeEdit[]; readonly notes: readonly string[] };

/** One Compose file, on its way into a cluster. */
export class ComposeJob {
  readonly #agent: AgentClient;
  #file: ComposeInput;
  readonly #flags: ComposeFlags;
  /** The limits of the caller. Known after {@linkcode ComposeJob.specs}. */
  #limits: OperatorLimits | undefined;
  /** Notes on the ports and records that stay although the file differs. */
  readonly #kept: string[] = [];
  /** Warnings about the file's networks that another project may have, by their names. Known after {@linkcode ComposeJob.specs}. */
  namesakes: ReadonlyMap<string, string> = new Map();

  /** @throws {CommandError} if the override file must not be written */
  constructor(agent: AgentClient, file: ComposeInput, flags: ComposeFlags) {
    const refusal = flags.writesOverride ? whyUnwritable(file.override) : null;
    if (refusal !== null) throw new CommandError(EXIT_CODES.failed, `--write-override ${refusal}`);
    this.#agent = agent;
    this.#file = file;
    // Once the override file has taken the ports from Docker, they must stay with the agent.
    const hadServices = readOverrideHead(file.override?.content ?? "")?.hasServices ?? false;
    this.#flags = { ...flags, hasServices: flags.hasServices || hadServices };
  }

  /** The file's own networks, and then the external ones that need a DNS record. */
  async specs(): Promise<NetworkSpec[]> {
    const all = await this.#agent.networks();
    this.#limits = await ownLimits(this.#agent);
    if (this.#limits !== undefined) {
      const { file, notes } = withOwnPorts(this.#file, all, await this.#agent.services());
      this.#file = file;
      this.#kept.push(...notes);
    }
    const { networks, compose } = this.#file;
    this.#requireProtectedExternals(all);
    this.namesakes = findNamesakes(this.#file, all);
    const own = this.#flags.hasServices ? await this.#withServices(all) : networks;
    const { specs, notes } = await withWildcardRecords(this.#agent, compose, own, all, {
      isLimited: this.#limits !== undefined,
    });
    this.#kept.push(...notes);
    return specs;
  }

  /** A service that exists keeps its options, such as its check, and gets the file's published ports. */
  async #withServices(all: readonly NetworkView[]): Promise<NetworkSpec[]> {
    const { compose } = this.#file;
    return await Promise.all(compose.networks.map(async ({ key, spec }) => {
      const { services: before = [] } = all.some(({ name }) => name === spec.name)
        ? await this.#agent.networkSpec(spec.name)
        : {};
      const services = new Map(before.map((one) => [one.name, one]));
      for (const { name, ports, published = [] } of this.#servicesOn(key, services)) {
        const known = services.get(name);
        const above = ports.filter(({ port }) => port > 1);
        const byHand = known?.published?.filter(({ hostAddress }) =>
          hostAddress !== undefined || published.length === 0
        ) ?? [];
        if (byHand.length > 0) {
          this.#kept.push(
            `${name} keeps these published ports, which are not in the file: ` +
              `${formatServiceIngresses(byHand).join(", ")}. Use agent service add to change them.`,
          );
        }
        services.set(name, {
          ...known,
          name,
          ports: [...known ? withPorts(known.ports, [...above, ...published]) : ports],
          published: [...published, ...byHand],
        });
      }
      return { ...spec, services: [...services.values()] };
    }));
  }

  /** Writes the override file if that was asked for. After a dry run, a new network has no subnet yet. */
  async advise(ports: Ports, { isDryRun }: { readonly isDryRun: boolean }): Promise<ComposeAdvice> {
    const [{ compose, override }, all] = [this.#file, await this.#agent.networks()];
    const findings = [
      this.#ofOwn(all),
      ...compose.external.keys().map((key) => this.#ofExternal(key, all)),
      await this.#ofServices(all),
    ];
    const edits = findings.flatMap((one) => one.edits);
    const wanted = formatOverride(
      compose.name,
      edits.flatMap(({ patch }) => patch ?? []),
      this.#flags,
    );
    let isWritten = override?.content?.replaceAll("\r\n", "\n") === wanted;
    if (override !== null && this.#flags.writesOverride && !isDryRun && !isWritten) {
      try {
        ports.process.replaceText(override.path, wanted);
      } catch (cause) {
        throw new CommandError(
          EXIT_CODES.failed,
          `The networks were applied, but ${override.path} cannot be written: ${messageOf(cause)}`,
          { cause },
        );
      }
      isWritten = true;
    }
    const isStale = !isWritten && readOverrideHead(override?.content ?? "") !== null;
    return {
      edits: [
        ...isStale
          ? [
            `${override?.path}: no longer matches the Compose file. Repeat the command with --write-override`,
          ]
          : [],
        ...new Set(
          edits.filter(({ patch }) => !patch || !(isWritten || isStale)).map(({ text }) => text),
        ),
      ],
      ignored: [
        ...new Set([...compose.ignored, ...this.#kept, ...findings.flatMap(({ notes }) => notes)]),
      ].map((note) => this.#limits === undefined ? note : forLimitedOperator(note)),
      ...(isWritten && override && { override: override.path }),
    };
  }

  /** For people. */
  format({ edits, ignored, override }: ComposeAdvice): string {
    const list = (heading: string, lines: readonly string[]): string =>
      lines.length === 0 ? "" : `\n${heading}\n${lines.map((line) => `  ${line}\n`).join("")}`;
    const options = override === undefined ? [] : this.#file.override?.options ?? [];
    const start = ["docker compose", ...options.map(shellWord), "up -d --force-recreate"].join(" ");
    const next = override !== undefined
      ? `\nCopy ${override} to each host along with the Compose file, then run: ${start}\n`
      : "Use --write-override to save these edits in an override file. " +
        `If the project is already running, then run: ${start}\n`;
    return list("Before `docker compose up`, the file needs these edits:", edits) +
      (override !== undefined || edits.length > 0 ? next : "") + list("Please note:", ignored);
  }

  /** Compose ignores the options of an external network, so the cluster's network must already satisfy them. */
  #requireProtectedExternals(all: readonly NetworkView[]): void {
    const { external, protectionsOf } = this.#file.compose;
    for (const [key, name] of external) {
      const found = all.find((one) => one.name === clusterNameOf(name));
      const unmet = findUnmet(protectionsOf(key), found);
      if (found === undefined || unmet === undefined) continue;
      throw new CommandError(
        EXIT_CODES.failed,
        `networks.${key} asks for "${unmet.protection}", but the external network ${found.name} does not provide it. ` +
          howToProtect(found.name, unmet.protection),
      );
    }
  }

  /** A port is published on the first of the service's networks that belongs to the file and is not internal. */
  #publisherOf(keys: readonly string[]): string | undefined {
    const { networks, external } = this.#file.compose;
    return networks.find(({ key, spec }) => keys.includes(key) && !spec.internal)?.key ??
      keys.find((key) => external.has(key));
  }

  #servicesOn(key: string, known?: ReadonlyMap<string, unknown>): ServiceTerms[] {
    return this.#file.compose.services.filter(({ keys }) => keys.includes(key)).flatMap((one) => {
      const published = this.#publisherOf(one.keys) === key ? one.published : [];
      return one.isReplicated || published.length > 0 || known?.has(one.name)
        ? { name: one.name, ports: one.ports, published }
        : [];
    });
  }

  #ofOwn(all: readonly NetworkView[]): Findings {
    const own = this.#file.compose.networks.map((one) => ({
      ...one,
      found: all.find(({ name }) => name === one.spec.name),
    }));
    return {
      edits: own.flatMap(({ spec, editsFor, found }) => editsFor(found ?? spec)),
      notes: own.flatMap(({ key, spec, found }) => [
        ...(["internal", "encrypted"] as const).filter((word) => found?.[word] && !spec[word]).map((
          word,
        ) =>
          `networks.${key} stays ${word}, although the file does not ask for it. ` +
          "To change this, create a network with a different name."
        ),
        ...found?.subnet6 && !spec.ipv6
          ? [`networks.${key} keeps IPv6 enabled, although the file does not ask for it.`]
          : [],
      ]),
    };
  }

  #ofExternal(key: string, all: readonly NetworkView[]): Findings {
    const name = this.#file.compose.external.get(key) ?? key;
    const found = all.find((one) => one.name === clusterNameOf(name));
    if (!isWithinLimits(this.#limits, clusterNameOf(name))) {
      const note = `networks.${key} is external, and ${name} is outside this operator's limit, ` +
        "so it was not checked.";
      return { edits: [], notes: [note] };
    }
    if (found === undefined) {
      const flags = this.#file.compose.protectionsOf(key).map(({ protection }) =>
        ` --${protection}`
      ).join("");
      const note = `networks.${key} is external, but the cluster has no network ${name}. ` +
        `To span hosts, run: agent network create ${clusterNameOf(name)}${flags}`;
      return { edits: [], notes: [note] };
    }
    const [{ edits, notes }, driver] = [
      this.#file.compose.adviceOnExternal(key, found),
      DOCKER_DRIVER,
    ];
    if (!found.compose) {
      return {
        notes,
        edits: found.name === name
          ? edits
          : [setting(["networks", key, "name"], found.name), ...edits],
      };
    }
    const value = { name, driver, ipam: { driver, config: [{ subnet: found.subnet }] } };
    const text =
      `networks.${key}: { name: ${name}, driver: ${driver}, ipam: { driver: ${driver}, config: ` +
      `[{ subnet: ${found.subnet} }] } }. ` +
      "Compose creates that network, so it exists only on hosts that run its project";
    return {
      notes,
      edits: [{ text, patch: { path: ["networks", key], value, tag: "!override" } }, ...edits],
    };
  }

  /** An external network does not belong to the file, so its services are only named. */
  async #ofServices(all: readonly NetworkView[]): Promise<Findings> {
    const { networks, external, services, checkedMembers } = this.#file.compose;
    const { hasServices } = this.#flags;
    const open = [
      ...hasServices ? [] : networks.map(({ key, spec }) => [key, spec.name] as const),
      ...[...external].map(([key, name]) => [key, clusterNameOf(name)] as const).filter((
        [, name],
      ) => all.some((one) => one.name === name)),
    ].flatMap(([key, network]) => this.#servicesOn(key).map((terms) => ({ key, network, terms })));
    const existing = open.length === 0 ? [] : await this.#agent.services();
    const lacking = open.filter(({ network, terms }) =>
      !checkedMembers.includes(terms.name) &&
      !existing.some(({ name, networkId }) =>
        name === terms.name && all.find(({ id }) => id === networkId)?.name === network
      )
    );
    const moved = services.filter(({ keys, published }) =>
      published.length > 0 && networks.some(({ key }) => key === this.#publisherOf(keys))
    );
    return {
      edits: hasServices ? moved.map(({ edit }) => edit) : [],
      notes: (hasServices ? moved.flatMap(({ notes }) => notes) : []).concat(
        lacking.map(({ key, network, terms: { name, ports, published = [] } }) => {
          const options = [
            ...ports.map((one) => `--port ${formatServicePort(one)}`),
            ...formatServiceIngresses(published).map((one) => `--publish ${one}`),
          ];
          const [lack, step] = published.length > 0
            ? [
              `The ports of ${name} are published only on its own host, and replicas cannot share them`,
              "remove them from the file and run",
            ]
            : [
              `${name} has no virtual IP on ${network}, so a proxy may use only one replica`,
              "run",
            ];
          return `${lack}. To change that, ${
            external.has(key) ? "" : "add --services, or "
          }${step}: agent service add ${network} ${name} ${options.join(" ")}`;
        }),
      ),
    };
  }
}

function whyUnwritable(override: ComposeInput["override"]): string | null {
  if (override === null) {
    return "writes next to the Compose file, so it needs a file path instead of -";
  }
  if (override.hasOldCompose) {
    return "needs Compose 2.24.4, but this machine has Compose 1. Omit the option and make the edits by hand";
  }
  if (override.content === null || readOverrideHead(override.content) !== null) return null;
  return `would replace ${override.path}, which it did not create. Rename that file`;
}
