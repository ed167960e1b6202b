import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import {
  decodeUtf8,
  encodeBase32,
  encodeBase64url,
  encodeUtf8,
  type Id,
  sha256,
} from "../../../base/mod.ts";
import type {
  AllowedNodes,
  Command,
  CommandEntry,
  Labels,
  NetworkKeys,
  NodeFacts,
  PublishedPort,
  RuleEnd,
  RuleTerms,
} from "../../../model/mod.ts";
import { DEFAULT_SETTINGS, OWN_LEVEL } from "../../../protocol/mod.ts";
import { versionAt } from "../entry.ts";
import { type Applied, ClusterState, encodeEntry } from "../mod.ts";
import { identified } from "../rules/rules.ts";

type Options = Readonly<Record<string, string>>;

/** The id of an object that a conversation calls by this name. */
export function idOf(name: string): Id {
  return encodeBase32(sha256(encodeUtf8(`id ${name}`)).slice(0, 16));
}

/** A hash that a conversation calls by that name. */
export function hashOf(name: string): string {
  return encodeBase64url(sha256(encodeUtf8(name)));
}

/** Facts of a host, with defaults for all that `options` does not set. */
export function factsOf(hostname: string, options: Options = {}): NodeFacts {
  const number = Number(/[0-9]*$/.exec(hostname)?.[0] ?? 0);
  const vtepAddress = options.vtep ?? `192.0.2.${number}`;
  return {
    hostname: options.hostname ?? hostname,
    controlAddress: options.control ?? "192.0.2.1:7443",
    vtepAddress,
    underlayMtuBytes: Number(options.mtu ?? 1500),
    hostRoutes: options.routes?.split(",") ?? [],
    encryption: options.encryption ?? "ok",
    gateway: options.gateway ?? "ok",
    agentVersion: "0.1.0",
    featureLevel: Number(options.level ?? 1),
    ...(options.chacha && { chacha: options.chacha }),
  };
}

/**
 * A cluster that takes commands as lines of text, and answers in text: `network shop mtu=1400`.
 * Objects are called by name; ids in answers are replaced by `<name>`.
 */
export class StateConversation {
  state: ClusterState = ClusterState.empty();
  timeMs = 1_000_000_000_000;
  /** How far the leader's wall clock is ahead of the steady time. */
  clockAheadMs = 0;
  readonly #names = new Map<string, string>();
  #requests = 0;

  /** Compares a whole conversation: lines that begin with `>`, each followed by its answer. */
  check(transcript: string): void {
    const expected = transcript.trim().split("\n").map((line) => line.trim());
    const actual = expected.filter((line) => line.startsWith(">"))
      .flatMap((line) => [line, ...this.say(line.slice(1).trim()).split("\n")]);
    assert.equal(actual.join("\n"), expected.filter((line) => line !== "").join("\n"));
  }

  say(line: string): string {
    const [verb = "", ...words] = line.split(" ");
    if (verb === "wait") {
      this.timeMs += Number(words[0]) * 1000;
      return "ok";
    }
    return this.format(this.apply(this.command(verb, words)));
  }

  apply(command: Command, envelope: Partial<CommandEntry> = {}): Applied {
    const entry = {
      v: versionAt(
        Math.min(OWN_LEVEL, Math.max(this.state.level, Number(Object(command.body).level) | 0)),
      ),
      requestId: `request ${++this.#requests}`,
      principal: "anyone",
      bodyHash: "hash",
      from: this.timeMs,
      at: this.timeMs + this.clockAheadMs,
      ...(this.clockAheadMs !== 0 && { steadyMs: this.timeMs }),
      ...command,
      ...envelope,
    };
    // Not by `decodeEntry`, which stops at what it does not know: `apply` must be total by itself.
    return this.state.apply(JSON.parse(decodeUtf8(encodeEntry(entry as CommandEntry))));
  }

  /** The command that a line stands for. */
  command(verb: string, words: readonly string[]): Command {
    const [name = ""] = words;
    const options: Options = Object.fromEntries(
      words.filter((word) => word.includes("=")).map((word) => {
        const at = word.indexOf("=");
        return [word.slice(0, at), word.slice(at + 1)];
      }),
    );
    const ifRevision = options.if === undefined ? {} : { ifRevision: Number(options.if) };
    const id = this.id(name);
    switch (verb) {
      case "init":
        return {
          kind: "cluster.create",
          body: {
            clusterId: this.id("cluster"),
            incarnation: this.id("incarnation"),
            authority: { roots: ["AAAA"], rootKey: "AAAA" },
            settings: { ...DEFAULT_SETTINGS, ...settingsOf(options) },
            node: this.#node(name, options, "manager"),
            ...(Number(options.level) > 2 && { level: Number(options.level) }),
          },
        };
      case "raise":
        return { kind: "cluster.raise", body: { level: Number(name) } };
      case "set":
        return {
          kind: "cluster.update",
          body: { settings: settingsOf(options), ...ifRevision },
        };
      case "token":
        return {
          kind: "token.create",
          body: {
            id,
            secretHash: hashOf(name),
            role: options.role === "manager" ? "manager" : "worker",
            lifetimeMs: Number(options.seconds ?? 3600) * 1000,
            uses: Number(options.uses ?? 10),
            ...(options.spoke !== undefined && { site: options.spoke, isSpoke: true }),
            ...(options.site !== undefined && { site: options.site }),
            ...(options.enrols !== undefined && { isSpoke: true }),
            ...(options.ephemeral && { removeAfterMs: Number(options.ephemeral) * 1000 }),
            ...(options.approval !== undefined && { needsApproval: true }),
            ...(options.replaces !== undefined && { replacesNode: this.id(options.replaces) }),
          },
        };
      case "revoke":
        return { kind: "token.delete", body: { id, ...ifRevision } };
      case "join": {
        const role = options.role === "manager" ? "manager" : "worker";
        const secretHash = hashOf(options.token ?? "token");
        const approval = options.approved && { newSite: options.approved === "new", machine: {} };
        const node = this.#node(name, options, role);
        const displaces = options.displaces?.split(",").map((one) => this.id(one));
        return {
          kind: "node.join",
          body: {
            secretHash,
            node,
            ...(displaces && { displaces }),
            ...(approval && { approval }),
          },
        };
      }
      case "certify":
        return { kind: "node.certify", body: { id, certificate: certificate(options.key ?? "") } };
      case "describe":
        return { kind: "node.describe", body: { id, facts: factsOf(name, options) } };
      case "label":
        return {
          kind: "node.update",
          body: { id, labels: labelsOf(options.labels), ...ifRevision },
        };
      case "role": {
        const role = options.to === "manager" ? "manager" : "worker";
        return { kind: "node.update", body: { id, role, ...ifRevision } };
      }
      case "place": {
        const relay = options.relay === "default" ? null : options.relay === "yes";
        const body = { id, ...placeOf(options), ...(options.relay !== undefined && { relay }) };
        return { kind: "node.update", body };
      }
      case "site": {
        if (options.make !== undefined) {
          return { kind: "site.create", body: { site: name, isSpoke: options.make === "spoke" } };
        }
        if (options.name !== undefined) {
          return { kind: "site.rename", body: { site: name, name: options.name } };
        }
        if (options.delete !== undefined) {
          return { kind: "site.delete", body: { site: name, force: options.delete === "force" } };
        }
        const body = { site: name, isSpoke: words[1] === "spoke" };
        return { kind: "site.update", body: { ...body, ...options.force && { force: true } } };
      }
      case "transit":
        return this.#transit(name, words.slice(1));
      case "evict":
        return { kind: "node.remove", body: { id, isEviction: true } };
      case "remove":
        return { kind: "node.remove", body: { id, ...ifRevision } };
      case "network":
        return {
          kind: "network.create",
          body: {
            id: this.id(options.id ?? name),
            name,
            labels: labelsOf(options.labels),
            allowedNodes: this.#allowed(options) ?? "any",
            ...this.#unguarded(options),
            ...(options.internal === undefined ? {} : { internal: options.internal === "yes" }),
            ...(options.encrypted === undefined ? {} : {
              encryption: {
                secret: hashOf(options.encrypted),
                ...(options.every === undefined
                  ? {}
                  : { rotationIntervalMs: Number(options.every) * 1000 }),
              },
            }),
            ...(options.pods !== undefined && {
              kubernetes: {
                podRange: options.pods,
                serviceRange: options.services ?? "10.96.0.0/12",
              },
            }),
            ...(options.subnet === undefined ? {} : { subnet: options.subnet }),
            ...(options.mtu === undefined ? {} : { mtuBytes: Number(options.mtu) }),
            ...extensionsOf(options),
          },
        };
      case "change": {
        const allowedNodes = this.#allowed(options);
        const mtuBytes = options.mtu === "none" ? null : Number(options.mtu);
        return {
          kind: "network.update",
          body: {
            id,
            ...(options.labels === undefined ? {} : { labels: labelsOf(options.labels) }),
            ...(options.mtu === undefined ? {} : { mtuBytes }),
            ...extensionsOf(options),
            ...(allowedNodes === undefined ? {} : { allowedNodes }),
            ...this.#unguarded(options),
            ...(options.every === undefined ? {} : {
              rotationIntervalMs: options.every === "none" ? null : Number(options.every) * 1000,
            }),
            ...ifRevision,
          },
        };
      }
      case "rotate": {
        const secret = hashOf(options.secret ?? `secret ${words[1]} of ${name}`);
        return { kind: "network.rotate", body: { id, epoch: Number(words[1]), secret } };
      }
      case "retire":
        return { kind: "network.retire", body: { id, epochs: words.slice(1).map(Number) } };
      case "publish": {
        const { key = name, boot = "boot1", number = "1", incarnation = "incarnation" } = options;
        return {
          kind: "node.publish-key",
          body: {
            id,
            incarnation: this.id(incarnation),
            bootKey: {
              publicKey: hashOf(`key ${key}`),
              bootId: boot,
              reportNumber: Number(number),
            },
          },
        };
      }
      case "free":
        return {
          kind: "numbers.free",
          body: {
            slots: numbersOf(options.slots),
            indexes: numbersOf(options.indexes),
            upTo: Number(options.upTo ?? this.state.revision),
          },
        };
      case "recover": {
        const { keep, node, secrets = "" } = options;
        return {
          kind: "cluster.recover",
          body: {
            incarnation: this.id(name),
            ...(keep === undefined ? {} : { keep: this.id(keep) }),
            ...(node === undefined ? {} : { node: this.#node(node, options, "manager") }),
            secrets: secrets.split(",").filter((secret) => secret !== "").map(hashOf),
          },
        };
      }
      case "delete":
        return {
          kind: "network.delete",
          body: { id, ...ifRevision, ...(words[1] === "force" && { force: true }) },
        };
      case "route": {
        const [via = "", node = ""] = (words[2] ?? "").split("@");
        const target = { nodeId: this.id(node), via: via || null };
        const keeps = options.keep !== undefined && { keepsSource: options.keep === "yes" };
        return {
          kind: "route.add",
          body: {
            networkId: id,
            prefix: words[1] ?? "",
            ...target,
            ...keeps,
            ...options.to && { to: options.to },
            ...options.standby && { standby: true },
          },
        };
      }
      case "unroute":
        return {
          kind: "route.delete",
          body: {
            networkId: id,
            prefix: words[1] ?? "",
            ...options.node && { nodeId: this.id(options.node) },
          },
        };
      case "rule":
      case "unrule": {
        const rule = this.#rule(words[1] ?? "", words[2] ?? "", options);
        const change = verb === "rule"
          ? { add: [rule], remove: [] }
          : { add: [], remove: [identified(rule).id] };
        return { kind: "rules.change", body: { networkId: id, ...change } };
      }
      case "pods":
        return {
          kind: "endpoint.rename",
          body: { id, name, aliases: [], hasPods: words[1] === "on" },
        };
      case "endpoint":
        return {
          kind: "endpoints.create",
          body: { endpoints: this.#endpoints(words), byWorker: options.by === "worker" },
        };
      case "drop": {
        const ids = words.filter((word) => !word.includes("=")).map((word) => this.id(word));
        return { kind: "endpoints.delete", body: { ids, ...ifRevision } };
      }
      default:
        throw new TypeError(`No such line: ${verb}`);
    }
  }

  id(name: string): Id {
    const id = idOf(name);
    this.#names.set(id, name);
    return id;
  }

  format({ outcome, changed, repeated }: Applied): string {
    const parts: string[] = [];
    if (!outcome.ok) {
      const { code, field, message, details } = outcome.rejection;
      parts.push(`${code}${field === undefined ? "" : ` ${field}`}: ${message}`);
      if (details !== undefined) parts.push(JSON.stringify(details));
    } else {
      parts.push(describe(outcome.value));
      const marks = Object.entries(changed).filter(([, mark]) => mark === "changed")
        .map(([what]) => what);
      const nodes = [...changed.nodes].map((id) => `<${this.#names.get(id)}>`).sort();
      const removed = [...changed.removedNodes].map((id) => `-<${this.#names.get(id)}>`);
      const reroled = [...changed.reroledNodes].map((id) => `role<${this.#names.get(id)}>`);
      const touched = [...marks, ...nodes, ...removed, ...reroled];
      parts.push(`rev ${outcome.revision}`);
      if (touched.length > 0) parts.push(`changed ${touched.join(" ")}`);
    }
    if (repeated) parts.push("repeated");
    return parts.join(" | ").replace(
      /[a-z2-7]{26}/g,
      (id) => this.#names.has(id) ? `<${this.#names.get(id)}>` : id,
    );
  }

  /** `web @host2 port=80 trust=host1,host2 trustLabels=zone:a` */
  #rule(from: string, to: string, { port, trust, trustLabels }: Options): RuleTerms {
    const endOf = (text: string): RuleEnd =>
      text.startsWith("@")
        ? { kind: "host", nodeId: this.id(text.slice(1)) }
        : { kind: "name", name: text };
    const ids = trust?.split(",").map((one) => this.id(one)).sort() ?? [];
    return {
      from: endOf(from),
      to: endOf(to),
      protocol: port === undefined ? "any" : "tcp",
      ports: port === undefined ? [] : [{ first: Number(port), last: Number(port) }],
      ...((trust ?? trustLabels) && { trusted: { ids, labels: labelsOf(trustLabels) } }),
    };
  }

  #node(name: string, options: Options, role: "manager" | "worker") {
    return {
      id: this.id(options.id ?? name),
      role,
      labels: labelsOf(options.labels),
      facts: factsOf(name, options),
      certificate: certificate(options.key ?? name),
      ...placeOf(options),
    };
  }

  /** `transit open NAME`, `transit close NAME`, `transit rotate NAME 2` or `transit retire NAME 1 2`. */
  #transit(verb: string, [name = "", ...numbers]: readonly string[]): Command {
    const id = this.id(name);
    const epochs = numbers.map(Number);
    const [epoch = 1] = epochs;
    const secret = hashOf(`secret ${epoch} of ${name}`);
    if (verb === "open") return { kind: "transit.open", body: { id, secret } };
    if (verb === "rotate") return { kind: "transit.rotate", body: { id, epoch, secret } };
    if (verb === "retire") return { kind: "transit.retire", body: { id, epochs } };
    return { kind: "transit.close", body: { id } };
  }

  #unguarded({ unguarded }: Options): { readonly unguardedNodes?: readonly Id[] } {
    if (unguarded === undefined) return {};
    const names = unguarded.split(",").filter((name) => name !== "");
    return { unguardedNodes: names.map((name) => this.id(name)) };
  }

  #allowed(options: Options): AllowedNodes | undefined {
    if (options.allow === undefined && options.having === undefined) return undefined;
    if (options.allow === "any") return "any";
    const ids =
      options.allow?.split(",").filter((name) => name !== "").map((name) => this.id(name)) ?? [];
    return { ids, labels: labelsOf(options.having) };
  }

  #endpointField(key: string, value: string): unknown {
    if (key === "id") return this.id(value);
    if (key === "isHost" || key === "hasPods") return value === "yes";
    if (key === "aliases") return value.split(",");
    return key === "ports" ? value.split(",").map(portOf) : value;
  }

  /** `shop/web@host1 ip=10.64.0.9 blog/web2@host1`; `shop/-x@host1` has the id x and no name. */
  #endpoints(words: readonly string[]) {
    const endpoints: Record<string, unknown>[] = [];
    for (const word of words) {
      const match = /^([^/=]+)\/(-?)([^@]+)@(.+)$/.exec(word);
      if (match !== null) {
        const [, network = "", unnamed, name = "", node = ""] = match;
        endpoints.push({
          id: this.id(name),
          networkId: this.id(network),
          nodeId: this.id(node),
          ...(unnamed === "-" ? {} : { name }),
        });
      } else if (word !== "by=worker") {
        const [key = "", value = ""] = word.split("=");
        const last = endpoints.at(-1) ?? {};
        last[key] = this.#endpointField(key, value);
      }
    }
    return endpoints as unknown as Extract<
      Command,
      { kind: "endpoints.create" }
    >["body"]["endpoints"];
  }
}

/** `8080:80`, `192.0.2.1:5353:53/udp` or `8080:80/ingress`. */
function portOf(text: string): PublishedPort {
  const [, hostAddress = null, hostPort, port, protocol, ingress] =
    /^(?:(.+):)?(\d+):(\d+)(\/udp)?(\/ingress)?$/.exec(text) ?? [];
  return {
    mode: ingress === undefined ? "host" : "ingress",
    protocol: protocol === undefined ? "tcp" : "udp",
    hostAddress,
    hostPort: Number(hostPort),
    port: Number(port),
  };
}

/** A certificate for the key of that name. */
export function certificate(key: string) {
  const bytes = encodeUtf8(key);
  return {
    serial: "01",
    spkiHash: hashOf(key),
    notAfterMs: 2_000_000_000_000,
    certificate: encodeBase64url(bytes),
  };
}

/** `ipv6=yes`, `subnet6=PREFIX`, `multicast=RATE` or `none`, `default=deny`, `range=PREFIX` or `none`. */
function extensionsOf(
  { ipv6, subnet6, multicast, default: defaultAction, range, egress }: Options,
): object {
  return {
    ...(egress !== undefined && { egress }),
    ...(range !== undefined && { ipRange: range === "none" ? null : range }),
    ...(ipv6 !== undefined && { ipv6: ipv6 === "yes" }),
    ...(subnet6 !== undefined && { subnet6 }),
    ...(multicast !== undefined &&
      { multicast: multicast === "none" ? null : { packetsPerSecond: Number(multicast) } }),
    ...(defaultAction !== undefined && { defaultAction }),
  };
}

function placeOf({ site, public: addresses }: Options) {
  return {
    ...(site !== undefined && { site }),
    ...(addresses !== undefined && { publicAddresses: addresses.split(",").filter(Boolean) }),
  };
}

function labelsOf(text: string | undefined): Labels {
  if (text === undefined || text === "") return {};
  return Object.fromEntries(text.split(",").map((pair) => pair.split(":")));
}

function settingsOf(options: Options) {
  const { addressPool, workAlone, cipher, copyDscp, ...others } = options;
  const numbers = Object.entries(others).filter(([key]) =>
    key in DEFAULT_SETTINGS || key === "siteMtuBytes" || key === "spokeAddresses"
  )
    .map(([key, value]) => [key, Number(value)]);
  return {
    ...Object.fromEntries(numbers),
    ...(addressPool && { addressPool }),
    ...(workAlone && { workAlone }),
    ...(cipher && { cipher }),
    ...(copyDscp && { copyDscp }),
  };
}

function numbersOf(text: string | undefined): number[] {
  return text === undefined || text === "" ? [] : text.split(",").map(Number);
}

/** `slot 0 epochs 2,1 holders <host1> <host2>(left 1) due`. */
function describeKeys(
  { slot, rotationIntervalMs, epochs, holders, formerHolders, rotation }: NetworkKeys,
) {
  const every = rotationIntervalMs === null ? "" : ` every ${rotationIntervalMs / 1000}`;
  const held = holders.map(({ nodeId, leftAtEpoch }) =>
    leftAtEpoch === null ? nodeId : `${nodeId}(left ${leftAtEpoch})`
  );
  const former = formerHolders.map((nodeId) => `${nodeId}(former)`);
  const who = [...held, ...former];
  return ` slot ${slot}${every} epochs ${epochs.map(({ epoch }) => epoch)}` +
    (who.length === 0 ? "" : ` holders ${who.join(" ")}`) + (rotation === "due" ? " due" : "");
}

function describe(value: Readonly<Record<string, unknown>>): string {
  if (Array.isArray(value.slots)) return `free slots ${value.slots} indexes ${value.indexes}`;
  if (Array.isArray(value.endpoints)) return value.endpoints.map(describe).join(", ");
  if (Array.isArray(value.ids)) return `ids ${value.ids.join(" ")}`.trim();
  if ("vni" in value) {
    const mtu = value.mtuBytes === null ? "" : ` mtu ${value.mtuBytes}`;
    const keys = value.keys === null ? "" : describeKeys(value.keys as NetworkKeys);
    return `${value.name} ${value.subnet} vni ${value.vni}${mtu}${keys}`;
  }
  if ("mac" in value) return `${value.name ?? "(unnamed)"} ${value.ip} ${value.mac}`;
  if ("certificate" in value) {
    return `${value.id} ${
      new TextDecoder().decode(Buffer.from(String(value.certificate), "base64url"))
    }`;
  }
  if ("usesLeft" in value) return `token ${value.role} uses ${value.usesLeft}`;
  if ("facts" in value) return `${value.id} labels ${JSON.stringify(value.labels)}`;
  if ("settings" in value) return `settings ${value.settingsRevision}`;
  return Object.values(value).join(" ");
}
