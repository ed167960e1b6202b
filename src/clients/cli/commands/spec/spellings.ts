/**
 * A file may spell a value as a command takes or prints it, and name a field as its option. The readers of the options bring
 * that into the form of the API. What they do not know stays as it is, and the schema says what is wrong with it.
 */
import { isObject, type Json, type JsonObject, quote } from "../../../../base/mod.ts";
import type { Respell } from "../../../spec/mod.ts";
import type { Value } from "../../command.ts";
import { duration, label } from "../../options.ts";
import { requestsOf, ruleNodes, rulePorts, ruleProtocol } from "../network/rule_terms.ts";
import { ingressPorts, serviceCheck, servicePorts } from "../service/service_values.ts";

/** The field of each option that has a different name. */
const FIELDS = {
  network: {
    default: "defaultAction",
    mtu: "mtuBytes",
    rotationInterval: "rotationIntervalMs",
    ipv6Subnet: "subnet6",
  },
  site: { spoke: "isSpoke" },
  rule: { port: "ports", node: "nodes" },
  route: { keepSource: "keepsSource" },
  service: {
    port: "ports",
    publish: "published",
    failClosed: "failsClosed",
    keepSource: "keepsSource",
    address: "addresses",
  },
  check: { interval: "intervalMs", timeout: "timeoutMs" },
} as const;

/** Thrown while a document is read. */
class Misspelled extends SyntaxError {
  readonly at: string;

  constructor(at: string, message: string) {
    super(message);
    this.at = at;
  }
}

/** Each function gets a value, and its place in the result. */
type Readers = Readonly<Record<string, (value: Json, at: string) => unknown>>;

export const respell: Respell = (document) => {
  const reading = new Reading();
  const sourceOf = (pointer: string) => reading.sourceOf(pointer);
  try {
    return { file: reading.file(document), sourceOf };
  } catch (error) {
    if (!(error instanceof Misspelled)) throw error;
    return { file: null, sourceOf, fault: { at: sourceOf(error.at), message: error.message } };
  }
};

class Reading {
  /** The name or index in the document, of each place of the result that has a different one. */
  readonly #written = new Map<string, string>();

  sourceOf(pointer: string): string {
    const parts = pointer.split("/");
    return parts.map((part, at) => this.#written.get(parts.slice(0, at + 1).join("/")) ?? part)
      .join("/");
  }

  file(document: JsonObject): Json {
    return this.#object(document, "", {}, {
      sites: this.#list((site, at) => [this.#object(site, at, FIELDS.site, {})]),
      networks: this.#list((network, at) => [this.#network(network, at)]),
    });
  }

  #network(network: Json, at: string): Json {
    const switchOf = (value: Json) => typeof value === "boolean" ? value ? {} : null : value;
    return this.#object(network, at, FIELDS.network, {
      multicast: switchOf,
      kubernetes: switchOf,
      labels: labelsOf,
      ipRange: (range) => range === "default" ? null : range,
      rotationIntervalMs: durationOf,
      allowedNodes: (nodes) => Array.isArray(nodes) ? { ids: nodes } : nodes,
      rules: this.#list((rule, at) => this.#rules(rule, at)),
      routes: this.#list((route, at) => [this.#object(route, at, FIELDS.route, {})]),
      services: this.#list((service, at) => [this.#service(service, at)]),
      records: this.#list((record, at) => [this.#object(record, at, {}, { to: listOf })]),
    });
  }

  /** Ports of TCP and of UDP make two. */
  #rules(given: Json, at: string): unknown[] {
    const rule = this.#object(given, at, FIELDS.rule, {
      protocol: (text, at) => read(ruleProtocol, text, at),
      ports: listOf,
      nodes: (nodes, at) => read(ruleNodes, nodes, at),
      nodeLabels: labelsOf,
    });
    if (!isObject(rule) || !Array.isArray(rule.ports)) return [rule];
    const { ports, protocol } = rule;
    return placed(`${at}/ports`, () => {
      if (ports.length === 0) {
        throw new SyntaxError(
          'An empty "ports" list would allow all ports. ' +
            "Specify a port, or remove the rule. To allow all ports, omit the field",
        );
      }
      if (!ports.every(isWord) || ports.every((one) => /^\d+(-\d+)?$/.test(`${one}`))) {
        return [rule];
      }
      return requestsOf({
        from: "",
        to: "",
        protocol: typeof protocol === "string" ? ruleProtocol.read(protocol) : undefined,
        ports: [rulePorts.read(ports.join())],
        nodes: [],
        nodeLabels: [],
      }).map(({ protocol, ports }) => ({ ...rule, protocol, ports }));
    });
  }

  #service(service: Json, at: string): Json {
    const each = (value: Value<unknown>) => (given: Json, at: string) =>
      this.#list((one, at) => [read(value, one, at)].flat())(listOf(given), at);
    return this.#object(service, at, FIELDS.service, {
      ports: each(servicePorts),
      published: each(ingressPorts),
      addresses: listOf,
      check: (check, at) =>
        isObject(check)
          ? this.#object(check, at, FIELDS.check, { intervalMs: durationOf, timeoutMs: durationOf })
          : read(serviceCheck, check, at),
    });
  }

  /** Without the fields that begin with `x-`: as in Compose, they hold anchors. */
  #object(given: Json, at: string, fields: Record<string, string>, readers: Readers): Json {
    if (!isObject(given)) return given;
    const entries = Object.entries(given).filter(([name]) => !name.startsWith("x-"));
    return Object.fromEntries(entries.map(([name, value]) => {
      const field = Object.hasOwn(fields, name) ? fields[name] ?? name : name;
      if (field !== name) {
        if (field in given) {
          throw new Misspelled(
            `${at}/${name}`,
            `${quote(name)} is an alias for ${quote(field)}. Specify only one`,
          );
        }
        this.#written.set(`${at}/${field}`, name);
      }
      // A bare number is one of milliseconds only where the name says so.
      const typed = field !== name && field.endsWith("Ms") && isWord(value) ? `${value}` : value;
      const reader = Object.hasOwn(readers, field) ? readers[field] : undefined;
      return [field, reader ? reader(typed as Json, `${at}/${field}`) : value];
    })) as Json;
  }

  /** An item may become several. */
  #list(readItem: (item: Json, at: string) => unknown[]): Readers[string] {
    return (given, at) => {
      if (!Array.isArray(given)) return given;
      const items: unknown[] = [];
      for (const [index, item] of given.entries()) {
        const notePlace = () => {
          if (items.length !== index) this.#written.set(`${at}/${items.length}`, `${index}`);
        };
        notePlace();
        for (const one of readItem(item, `${at}/${items.length}`)) {
          notePlace();
          items.push(one);
        }
      }
      return items;
    };
  }
}

function isWord(value: unknown): value is string | number {
  return typeof value === "string" || typeof value === "number";
}

function listOf(given: Json): Json {
  return isWord(given) ? [given] : given;
}

function read(value: Value<unknown>, given: Json, at: string): unknown {
  return isWord(given) ? placed(at, () => value.read(`${given}`)) : given;
}

function durationOf(given: Json, at: string): unknown {
  return typeof given === "string" ? read(duration, given, at) : given;
}

function labelsOf(given: Json, at: string): unknown {
  if (!Array.isArray(given) || !given.every(isWord)) return given;
  const pairs = given.map((text, index) => placed(`${at}/${index}`, () => label.read(`${text}`)));
  if (new Map(pairs).size === pairs.length) return Object.fromEntries(pairs);
  throw new Misspelled(at, "A label is given twice");
}

function placed<T>(at: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new Misspelled(at, error.message.replace(/^[a-z]/, (first) => first.toUpperCase()));
  }
}
