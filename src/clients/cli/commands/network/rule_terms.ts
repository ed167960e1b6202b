/** The terms of a rule as people give them: as options of a command, or as words of a file. */
import { quote } from "../../../../base/mod.ts";
import type { Labels, PortRange } from "../../../../model/mod.ts";
import { parseRuleEnd } from "../../../../protocol/mod.ts";
import type { RuleRequest } from "../../../../protocol/schema/mod.ts";
import type { Value } from "../../command.ts";

const PROTOCOLS = ["tcp", "udp", "icmp", "any"] as const;
type Protocol = typeof PROTOCOLS[number];

interface GivenPorts extends PortRange {
  readonly protocol: "tcp" | "udp" | undefined;
}

/** What was given for one rule, or for one of TCP and one of UDP. */
export interface GivenTerms {
  readonly from: string;
  readonly to: string;
  readonly protocol: Protocol | undefined;
  readonly ports: readonly (readonly GivenPorts[])[];
  readonly nodes: readonly (readonly string[])[];
  readonly nodeLabels: readonly (readonly [key: string, value: string])[];
}

export const ruleEnd: Value<string> = {
  metavar: "WHO",
  read: (text) => {
    parseRuleEnd(text);
    return text;
  },
};

export const ruleProtocol: Value<Protocol> = {
  metavar: "PROTOCOL",
  choices: PROTOCOLS,
  read: (text) => {
    const protocol = PROTOCOLS.find((one) => one === text.toLowerCase());
    if (protocol !== undefined) return protocol;
    throw new SyntaxError(`${quote(text)} is not one of ${PROTOCOLS.join(", ")}`);
  },
};

/** `5432`, `8000-8100`, `53/udp`, or several with commas. */
export const rulePorts: Value<readonly GivenPorts[]> = {
  metavar: "PORT",
  read: (text) => {
    const ports = text.split(",").map((one) => parsePorts(one.trim()));
    const has = (protocol: GivenPorts["protocol"]) =>
      ports.some((one) => one.protocol === protocol);
    if (has("udp") && has(undefined)) {
      throw new SyntaxError(
        `${quote(text)} is ambiguous. Add /tcp or /udp after each port`,
      );
    }
    return ports;
  },
};

/** `host1`, or several with commas. */
export const ruleNodes: Value<readonly string[]> = {
  metavar: "NODE",
  read: (text) => {
    const nodes = text.split(",").map((one) => one.trim());
    if (!nodes.includes("")) return nodes;
    throw new SyntaxError(`${quote(text)} is missing a hostname`);
  },
};

/** One rule for each protocol that the ports have. @throws {SyntaxError} when the terms contradict each other */
export function requestsOf(terms: GivenTerms): RuleRequest[] {
  const { from, to, protocol } = terms;
  const nodes = terms.nodes.flat();
  const rule = {
    from,
    to,
    ...(nodes.length > 0 && { nodes }),
    ...(terms.nodeLabels.length > 0 && { nodeLabels: labelsOf(terms.nodeLabels) }),
  };
  const ports = terms.ports.flat();
  if (ports.length === 0) return [{ ...rule, protocol: protocol ?? "any" }];
  if (protocol === "icmp" || protocol === "any") {
    throw new SyntaxError(
      `The protocol ${protocol} has no ports. To match both TCP and UDP, write 53/tcp,53/udp, for example`,
    );
  }
  const other = ports.find((one) => (one.protocol ?? protocol) !== (protocol ?? one.protocol));
  if (other !== undefined) {
    throw new SyntaxError(
      `The port ${other.first}/${other.protocol} does not match the protocol ${protocol}`,
    );
  }
  return [...Map.groupBy(ports, (one) => one.protocol ?? protocol ?? "tcp")].map((
    [protocol, some],
  ) => ({ ...rule, protocol, ports: some.map(({ first, last }) => ({ first, last })) }));
}

function labelsOf(pairs: GivenTerms["nodeLabels"]): Labels {
  const labels = new Map(pairs);
  const [twice] = pairs.find(([key, value]) => labels.get(key) !== value) ?? [];
  if (twice === undefined) return Object.fromEntries(labels);
  throw new SyntaxError(
    "A host must match all of a rule's labels, but can have only one value for " +
      `${quote(twice)}. Use two separate rules`,
  );
}

function parsePorts(text: string): GivenPorts {
  const [, from, to = from, protocol] =
    /^([0-9]+)(?:[-\u2010-\u2015]([0-9]+))?(?:\/(tcp|udp))?$/.exec(text.toLowerCase()) ?? [];
  if (from === undefined) {
    throw new SyntaxError(`${quote(text)} is not a port such as 5432, 8000-8100 or 53/udp`);
  }
  const [first, last] = [Number(from), Number(to)];
  if (Math.min(first, last) < 1 || Math.max(first, last) > 65535) {
    throw new SyntaxError(
      `${quote(text)} is not in the range 1 to 65535. To match all ports, omit the port`,
    );
  }
  if (last < first) throw new SyntaxError(`Invalid range ${text}: the lower port must come first`);
  return { first, last, protocol: protocol === "tcp" || protocol === "udp" ? protocol : undefined };
}
