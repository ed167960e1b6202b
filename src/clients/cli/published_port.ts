import { publishedAt } from "../../base/mod.ts";
import type { PublishedPort, PublishRequest } from "../../model/mod.ts";
import { isForIpv6, MAX_PUBLISHED_PORTS } from "../../protocol/mod.ts";
import { map, type Parameter, repeatedOption, type Value } from "./command.ts";
import { text } from "./options.ts";

const FORM = "[ADDRESS:]HOSTPORT:PORT[/udp][,mode=ingress]";
const SHORT =
  /^(?:([0-9.]+|\[[0-9a-f.]*:[0-9a-f:.]+\]):)?([0-9]{1,5}(?:-[0-9]{1,5})?):([0-9]{1,5}(?:-[0-9]{1,5})?)(?:\/(tcp|udp))?(?:,mode=(host|ingress))?$/i;

/** Docker's forms that have no meaning here, and what to write instead. */
const OTHER_FORMS: readonly (readonly [RegExp, string])[] = [
  [
    /^(?:[0-9.]*::|:|[0-9]+\.[0-9.]+:|\[.*\]::?)?[0-9-]+(?:\/\w+)?$/,
    "specify the host port too, because random ports are not supported",
  ],
  [/^[^[]*(?::.*){3}/, "an IPv6 address must be in brackets, as in [::]:8080:80"],
  [/\/sctp/i, "only tcp and udp can be published"],
];

const publishRequests: Value<readonly PublishRequest[]> = {
  metavar: FORM,
  read: (text) => {
    const [, address, hostPorts, ports, protocol = "tcp", mode] = SHORT.exec(shortFormOf(text)) ??
      [];
    const pairs = pairPorts(text, hostPorts, ports);
    if (pairs.length === 0) {
      const [, why = "ports must be from 1 to 65535"] =
        hostPorts === undefined && OTHER_FORMS.find(([form]) => form.test(text)) || [];
      throw new SyntaxError(`"${text}" is not ${FORM}, such as 8080:80; ${why}`);
    }
    // An older agent refuses 0.0.0.0.
    const hostAddress = publishedAt(address?.replace(/[[\]]/g, ""));
    return pairs.map((pair) => ({
      ...(mode?.toLowerCase() === "ingress" && { mode: "ingress" }),
      protocol: protocol.toLowerCase() === "udp" ? "udp" : "tcp",
      ...(hostAddress !== null && { hostAddress }),
      ...pair,
    }));
  },
};

/** `--publish`, `-p`. */
export const publish: Parameter<readonly PublishRequest[]> = {
  ...map(
    repeatedOption(
      "--publish",
      publishRequests,
      "Publish a workload's port on this host, or on every host with mode=ingress. Ports " +
        "serve IPv4 clients; use [::]:8080:80 for IPv6 clients. Accepts ranges such as " +
        "8000-8010:8000-8010.",
    ),
    (lists) => withinPortLimit(lists.flat(), "a workload"),
  ),
  short: "p",
};

/** `--network-alias`. */
export const aliases: Parameter<readonly string[]> = repeatedOption(
  "--network-alias",
  text("NAME"),
  "Add an alias on NETWORK. Several workloads can share an alias.",
);

/** `8080:80`, `[::]:8080:80`, `127.0.0.1:5353:53/udp`, `8080:80,mode=ingress`: as `--publish` takes it. */
export function formatPort({ mode, protocol, hostAddress, hostPort, port }: PublishedPort): string {
  const bracketed = isForIpv6({ hostAddress }) ? `[${hostAddress}]` : hostAddress;
  const address = bracketed === null ? "" : `${bracketed}:`;
  const options = `${protocol === "udp" ? "/udp" : ""}${mode === "ingress" ? ",mode=ingress" : ""}`;
  return `${address}${hostPort}:${port}${options}`;
}

/** Rewrites Swarm's `published=8080,target=80`. There a port is one of every host, unless it says `mode=host`. */
function shortFormOf(text: string): string {
  const fields = text.split(",").map((field) => field.split("="));
  const { published, target, protocol = "tcp", mode = "ingress", ...others } = Object.fromEntries(
    fields,
  );
  const isLong = published !== undefined && target !== undefined &&
    Object.keys(others).length === 0;
  return isLong ? `${published}:${target}/${protocol},mode=${mode}` : text;
}

/**
 * Pairs each host port with the port at the same position of the other range. The result is empty if either is not valid.
 *
 * @param text the whole option, for the error message
 * @throws {SyntaxError} if the ranges differ in length
 */
export function pairPorts(
  text: string,
  hostPorts: string | undefined,
  ports: string | undefined,
): Pick<PublishedPort, "hostPort" | "port">[] {
  const [outer, inner] = [portsOf(hostPorts), portsOf(ports)];
  if (outer.length === 0 || inner.length === 0) return [];
  if (outer.length !== inner.length) {
    throw new SyntaxError(
      `"${text}": the two ranges must have the same length, as in 8000-8010:9000-9010`,
    );
  }
  return outer.map((hostPort, at) => ({ hostPort, port: inner[at] ?? hostPort }));
}

/** @throws {SyntaxError} if these are more ports than one publisher may have */
export function withinPortLimit<Port>(ports: readonly Port[], publisher: string): readonly Port[] {
  if (ports.length <= MAX_PUBLISHED_PORTS) return ports;
  throw new SyntaxError(
    `${ports.length} ports were given, but ${publisher} can publish at most ${MAX_PUBLISHED_PORTS}`,
  );
}

/** The ports of `80` or `80-89`; none if that is not a range of ports. */
function portsOf(range: string | undefined): number[] {
  const [first = 0, last = first] = range?.split("-").map(Number) ?? [];
  return first < 1 || last > 65_535
    ? []
    : Array.from({ length: last - first + 1 }, (_, at) => first + at);
}
