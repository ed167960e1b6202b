import {
  Cidr,
  type Id,
  IpAddress,
  isAlias,
  isEndpointName,
  isId,
  isName,
  isObject,
  isUnicastMac,
  isWorkloadId,
  MAX_ALIASES,
  type OperatorRole,
  parseMac,
  parseSocketAddress,
  quote,
} from "../../base/mod.ts";
import type {
  AllowedNodes,
  Authority,
  CertificateRecord,
  ChachaStance,
  DefaultAction,
  Labels,
  LabelsPatch,
  MachineClaims,
  Moment,
  Multicast,
  NodeFacts,
  PublishedPort,
} from "../../model/mod.ts";
import {
  ALL_OF_IPV6,
  GATEWAY_UNREPORTED,
  MAX_PUBLIC_ADDRESSES,
  MAX_PUBLISHED_PORTS,
  MULTICAST_PACKETS_PER_SECOND,
  parsePublicAddress,
  parseSiteName,
} from "../../protocol/mod.ts";
import {
  array,
  type Check,
  flag,
  integer,
  nullable,
  object,
  oneOf,
  pattern,
  pointer,
  text,
} from "./check.ts";
import { rejectValue } from "./rejected.ts";

/** Maximum time that a `Date` can hold, ms. */
export const MAX_TIME_MS = 8.64e15;

/** Time in integer ms since 1970. */
export const time: Check<number> = integer(0, MAX_TIME_MS);
/** A moment by both clocks. */
export const moment: Check<Moment> = object({ timeMs: time, steadyMs: time }, {});
/** Revision of the state or of an object. */
export const revision: Check<number> = integer(0, Number.MAX_SAFE_INTEGER);
/** `manager` or `worker`. */
export const role: Check<"manager" | "worker"> = oneOf("manager", "worker");
/** `viewer` or `operator`. */
export const operatorRole: Check<OperatorRole> = oneOf("viewer", "operator");
/** SHA-256 in base64url. */
export const sha256Text: Check<string> = pattern(
  /^[A-Za-z0-9_-]{43}$/,
  "a SHA-256 in base64url, 43 characters",
);

/** A key: 32 bytes in base64url. Error messages do not show it. */
export const key32: Check<string> = pattern(
  /^[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]$/,
  "32 bytes in base64url, 43 characters",
);

/** 128 bits in base32. */
export const id: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isId(value)) rejectValue(at, "The value must be an id");
  return value;
};

/** Name of an operator or a set. */
export const name: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isName(value)) {
    rejectValue(
      at,
      "A name is 1 to 63 of a-z, 0-9 and hyphens, with no hyphen at the ends, " +
        "and does not look like an id",
    );
  }
  return value;
};

/** Name of an endpoint, a service or a network. */
export const endpointName: Check<string> = (value, at) => {
  if (typeof value !== "string" || !isEndpointName(value)) {
    rejectValue(
      at,
      "A name is 1 to 63 of a-z, 0-9, hyphens and underscores, with a letter or digit at both ends, " +
        "and does not look like an id",
    );
  }
  return value;
};

/** A name that several endpoints can have. */
export const alias: Check<string> = (value, at) => {
  if (typeof value !== "string" || !value.includes(".")) return endpointName(value, at);
  if (!isAlias(value)) {
    rejectValue(
      at,
      "An alias with dots has at most 253 characters, and a name between each two dots",
    );
  }
  return value;
};

/** Identifies a workload on its host. */
export const workloadId: Check<string> = (value, at) => {
  if (typeof value === "string" && isWorkloadId(value)) return value;
  rejectValue(at, "A workload ID has 1 to 128 letters, digits, dots, hyphens and underscores");
};

/** Further names of an endpoint. */
export const aliases: Check<readonly string[]> = array(alias, 0, MAX_ALIASES);

/** Labels, with their keys sorted. */
export const labels: Check<Labels> = (value, at) => {
  if (!isObject(value)) rejectValue(at, "Labels must be an object");
  const keys = Object.keys(value).sort();
  if (keys.length > 64) rejectValue(at, `Too many labels: ${keys.length} (maximum is 64)`);
  const checked: Record<string, string> = {};
  for (const key of keys) {
    const field = pointer(at, key);
    // Assigning to this key would set the prototype of the copy and lose the label.
    if (key === "__proto__") rejectValue(field, "A label cannot be called __proto__");
    if (key.length < 1 || key.length > 256) {
      rejectValue(field, `A label's key has 1 to 256 characters, this one ${key.length}`);
    }
    checked[key] = text(0, 256)(value[key], field);
  }
  return checked;
};

/** Labels to set and to remove. */
export const labelsPatch: Check<LabelsPatch> = nullable((value, at) => {
  if (!isObject(value)) rejectValue(at, "Labels must be an object");
  const texts = Object.entries(value).map(([key, label]) => [key, label ?? ""]);
  return Object.fromEntries(
    Object.entries(labels(Object.fromEntries(texts), at))
      .map(([key, label]) => [key, value[key] === null ? null : label]),
  );
});

/** Keys of labels. */
export const labelKeys: Check<readonly string[]> = array(text(1, 256), 0, 64);

/** Ids of nodes, sorted, each once. */
export const nodeIds: Check<readonly Id[]> = (value, at) =>
  [...new Set(array(id, 0, 1024)(value, at))].sort();

/** `any`, or ids and labels. */
export const allowedNodes: Check<AllowedNodes> = (value, at) => {
  if (value === "any") return "any";
  if (!isObject(value)) rejectValue(at, 'The value must be "any", or an object of ids and labels');
  return object({ ids: nodeIds, labels }, {})(value, at);
};

/** A choice of MTU. */
export const mtuBytes: Check<number> = integer(576, 65535);

/** How a network carries multicast. */
export const multicast: Check<Multicast> = object({
  packetsPerSecond: integer(MULTICAST_PACKETS_PER_SECOND.least, MULTICAST_PACKETS_PER_SECOND.most),
}, {});

/** What happens to a connection that no rule allows. */
export const defaultAction: Check<DefaultAction> = oneOf("allow", "count", "deny");

/** A MAC address that one interface can have, in lower case. */
export const mac: Check<string> = (value, at) => {
  if (typeof value !== "string") rejectValue(at, "A MAC address must be text");
  let bytes: Uint8Array;
  try {
    bytes = parseMac(value);
  } catch {
    rejectValue(at, `${quote(value)} is not a MAC address such as 02:00:0a:40:00:02`);
  }
  if (!isUnicastMac(bytes)) {
    rejectValue(at, `${quote(value)} is a group address or zero: no interface can have it`);
  }
  return value.toLowerCase();
};

/** An address of either family, in canonical text. */
export const address: Check<string> = (value, at) => parseAddress(value, at).toString();

/** An IPv4 address in the overlay, in canonical text. */
export const overlayAddress: Check<string> = (value, at) => {
  const parsed = parseAddress(value, at);
  if (parsed.family === 6) {
    rejectValue(
      at,
      "This must be an IPv4 address. The endpoint's IPv6 address is computed from it",
    );
  }
  return parsed.toString();
};

const port = integer(1, 65535);

/** Ports that lead to an endpoint. */
export const ports: Check<readonly PublishedPort[]> = array(
  object({
    mode: oneOf("host", "ingress"),
    protocol: oneOf("tcp", "udp"),
    hostAddress: nullable(portAddress),
    hostPort: port,
    port,
  }, {}),
  0,
  MAX_PUBLISHED_PORTS,
);

/** A prefix of either family, in canonical text. */
export const prefix: Check<string> = (value, at) => parsePrefix(value, at).toString();

/** DER or PKCS #8 in base64url. */
export const der: Check<string> = pattern(/^[A-Za-z0-9_-]{1,16384}$/, "base64url");

const route: Check<string> = (value, at) => {
  const parsed = parsePrefix(value, at);
  if (parsed.prefixLength === 0) {
    rejectValue(at, "A default route cannot conflict with a subnet: leave it out");
  }
  return parsed.toString();
};

const hostRoutes: Check<readonly string[]> = (value, at) =>
  [
    ...new Set(array(route, 0, 256)(value, at)),
  ].sort();

/** Whether a node can have this name, as gethostname(2) gives it. It must not look like an id: paths of the API take either. */
export function isHostname(value: unknown): value is string {
  return typeof value === "string" && !isId(value.toLowerCase()) &&
    /^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/.test(value);
}

export const hostname: Check<string> = (value, at) => {
  if (!isHostname(value)) {
    rejectValue(
      at,
      "A host's name is 1 to 253 letters, digits, dots, hyphens and underscores, begins and ends " +
        "with a letter or digit, and does not look like an id",
    );
  }
  return value;
};

const controlAddress: Check<string> = (value, at) => {
  try {
    const { address, host } = parseSocketAddress(typeof value === "string" ? value : "");
    parseHost(host, at);
    return address;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    rejectValue(at, "The value must be address:port, as 192.0.2.1:7443 or [2001:db8::1]:7443");
  }
};

const vtepAddress: Check<string> = (value, at) => parseHost(value, at).toString();

/** Name of a site. */
export const site: Check<string> = readBy(parseSiteName);

/** What a host has said of its machine. */
export const machineClaims: Check<MachineClaims> = object({}, {
  machineId: text(1, 128),
  serialNumber: text(1, 128),
});

const publicAddress: Check<string> = (value, at) => {
  const { address, host } = readBy(parsePublicAddress)(value, at);
  if (/^[0-9.]+$|:/.test(host)) parseHost(host, at);
  return address;
};

/** Public addresses of a member, in canonical text and each once. Their order is kept. */
export const publicAddresses: Check<readonly string[]> = (
  value,
  at,
) => [...new Set(array(publicAddress, 0, MAX_PUBLIC_ADDRESSES)(value, at))];

/** The new addresses of a member. */
export const nodeMove = object({ id, controlAddress, vtepAddress }, {});

/** What a host says to ChaCha20-Poly1305. */
export const chachaStance: Check<ChachaStance> = oneOf("wanted", "able", "none");

const reportedFacts = object({
  hostname,
  controlAddress,
  vtepAddress,
  underlayMtuBytes: integer(576, 65536),
  hostRoutes,
  encryption: text(1, 1024),
  agentVersion: text(1, 64),
  featureLevel: integer(1, 1_000_000),
}, { autolockRevision: revision, gateway: text(1, 1024), chacha: chachaStance });

/** What a node says of its host. */
export const nodeFacts: Check<NodeFacts> = (value, at) => ({
  gateway: GATEWAY_UNREPORTED,
  ...reportedFacts(value, at),
});

/** A certificate as the cluster remembers it. */
export const certificateRecord: Check<CertificateRecord> = object({
  serial: pattern(/^[0-9a-f]{1,64}$/, "hexadecimal"),
  spkiHash: sha256Text,
  notAfterMs: time,
  certificate: der,
}, { rootNumber: revision, isDue: flag });

/** What the cluster's own authority holds. */
export const authority: Check<Authority> = object({ roots: array(der, 1, 16), rootKey: der }, {});

/** Text that `parse` reads. It throws a `SyntaxError` that says what is wrong. */
function readBy<T>(parse: (text: string) => T): Check<T> {
  return (value, at) => {
    try {
      return parse(text(1, 300)(value, at));
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      rejectValue(at, error.message);
    }
  };
}

function parseAddress(value: unknown, at: string): IpAddress {
  if (typeof value !== "string") rejectValue(at, "An address must be text");
  try {
    return IpAddress.parse(value);
  } catch {
    rejectValue(at, `${quote(value)} is not an IP address`);
  }
}

/** An address at which a port can be published. */
function portAddress(value: unknown, at: string): string {
  if (value === "0.0.0.0") {
    rejectValue(at, "Omit the address to publish this port at all IP addresses");
  }
  if (value === ALL_OF_IPV6) return value;
  const parsed = parseHost(value, at);
  const [, why] = UNFORWARDED.find(([prefix]) => prefix.contains(parsed)) ?? [];
  if (why !== undefined) rejectValue(at, `No port can be published at ${parsed}: ${why}`);
  return parsed.toString();
}

/** IPv6 addresses whose packets the kernel does not pass on. */
const UNFORWARDED = [
  [Cidr.parse("::1/128"), "use 127.0.0.1"],
  [Cidr.parse("fe80::/10"), "it is link-local"],
  [Cidr.parse("::ffff:0:0/96"), "give the IPv4 address itself"],
] as const;

/** An address that a host can have on its underlay. */
function parseHost(value: unknown, at: string): IpAddress {
  const parsed = parseAddress(value, at);
  const first = parsed.toBytes()[0] ?? 0;
  const multicast = parsed.family === 4 ? first >= 224 : first === 0xff;
  if (parsed.value === 0n || multicast) {
    rejectValue(at, `${parsed} is not an address that a host can have`);
  }
  return parsed;
}

function parsePrefix(value: unknown, at: string): Cidr {
  if (typeof value !== "string") rejectValue(at, "A prefix must be text, as 10.64.0.0/24");
  const [host, length, ...rest] = value.split("/");
  if (
    host === undefined || length === undefined || rest.length > 0 ||
    !/^(0|[1-9][0-9]{0,2})$/.test(length)
  ) {
    const example = value.includes(":") ? "fd12:3456:789a:1::/64" : "10.64.0.0/24";
    rejectValue(at, `${quote(value)} is not address/length, as ${example}`);
  }
  const parsed = parseAddress(host, at);
  const bits = parsed.family === 4 ? 32 : 128;
  if (Number(length) > bits) rejectValue(at, `The length ${length} is not in 0 to ${bits}`);
  const network = Cidr.containing(parsed, Number(length));
  if (!network.address.equals(parsed)) {
    rejectValue(at, `${quote(value)} has host bits set: the network is ${network}`);
  }
  return network;
}
