/** Resolves a name as the C library of a workload does, from the texts of its files. Pure: the socket is an argument. */
import { type Bytes, concatBytes, IpAddress, type Random } from "../../base/mod.ts";
import type { NameLookup } from "../../model/mod.ts";
import {
  CLASS_IN,
  FLAG_RECURSION_DESIRED,
  HEADER_BYTES,
  NOERROR,
  NXDOMAIN,
  TYPE_A,
  TYPE_AAAA,
} from "./server/constants.ts";
import { encodeName, hasRecords, responseCodeOf } from "./server/message.ts";
import {
  ndotsOf,
  parseResolvConf,
  type ResolverSettings,
  withoutZone,
} from "./server/resolver_settings.ts";

/** The texts of a workload's files below `/etc`. A file that is absent is empty. */
export interface ResolverFiles {
  readonly hosts: string;
  readonly nsswitch: string;
  /** Null: the workload has its host's file, whose servers are not asked for the names of workloads. */
  readonly resolvConf: string | null;
}

/** What {@linkcode resolveName} needs. */
export interface StubPorts {
  readonly random: Random;
  /** The reply with the id of the query. `refused`: the kernel says that the query does not reach a server. */
  ask(server: IpAddress, query: Bytes, waitMs: number): Promise<Bytes | "silent" | "refused">;
}

/** Maximum number of servers that glibc and musl use. */
const MAX_SERVERS = 3;
/** Maximum number of search domains that are tried. */
const MAX_DOMAINS = 8;
/** How long all silent servers together are waited for. */
const SILENCE_MS = 1_800;

/** The addresses that `getaddrinfo` would give, and where they come from. */
export async function resolveName(
  name: string,
  files: ResolverFiles,
  ports: StubPorts,
): Promise<NameLookup> {
  const [, ...sources] = wordsOf(files.nsswitch).find(([key]) => key === "hosts:") ??
    ["hosts:", "files", "dns"];
  let asked: NameLookup | null = null;
  for (const source of new Set(sources)) {
    if (source === "files") {
      const addresses = addressesInHosts(files.hosts, name);
      if (addresses.length > 0) return { by: "hosts", addresses };
    } else if (source === "dns") {
      asked = files.resolvConf === null
        ? { by: "host" }
        : await askServers(name, parseResolvConf(files.resolvConf, ""), ports);
      if (asked.by === "dns" && asked.addresses.length > 0) return asked;
    }
  }
  return asked ?? { by: "nsswitch" };
}

function wordsOf(text: string): readonly (readonly string[])[] {
  return text.toLowerCase().split("\n").map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
}

function addressesInHosts(text: string, name: string): readonly string[] {
  return wordsOf(text).filter((words) => words.includes(name, 1)).flatMap(([address = ""]) => {
    try {
      return [`${withoutZone(address)}`];
    } catch {
      return [];
    }
  });
}

/** resolv.conf(5): a name with fewer than `ndots` dots is first tried in the search domains. */
function candidatesOf(name: string, { search, options }: ResolverSettings): readonly string[] {
  if (name.endsWith(".")) return [name.slice(0, -1)];
  const ndots = ndotsOf({ options }) ?? 1;
  const searched = search.slice(0, MAX_DOMAINS).map((domain) => `${name}.${domain}`)
    .filter((one) => one.length <= 253 && /^([\w-]{1,63}\.)+$/.test(`${one}.`));
  return name.split(".").length > ndots ? [name, ...searched] : [...searched, name];
}

async function askServers(
  name: string,
  settings: ResolverSettings,
  ports: StubPorts,
): Promise<NameLookup> {
  const servers = settings.servers.slice(0, MAX_SERVERS).map(withoutZone);
  const silentServers: string[] = [];
  let last = `${servers[0]}`;
  for (const candidate of candidatesOf(name, settings)) {
    for (const server of servers.filter((one) => !silentServers.includes(`${one}`))) {
      const results = await Promise.all(
        [TYPE_A, TYPE_AAAA].map((type) =>
          ports.ask(server, encodeQuery(candidate, type, ports.random), SILENCE_MS / servers.length)
        ),
      );
      last = `${server}`;
      if (results.includes("silent")) silentServers.push(last);
      const replies = results.filter((one) => typeof one !== "string");
      const addresses = replies.flatMap(decodeAddresses);
      if (addresses.length > 0) return { by: "dns", server: last, addresses, silentServers };
      if (replies.some(hasRecords)) {
        return { by: "nothing", problem: `the response from ${server} requires another query` };
      }
      // The next server is asked after a failure, and not after "no such name".
      if (replies.some((one) => [NOERROR, NXDOMAIN].includes(responseCodeOf(one)))) break;
    }
  }
  return { by: "dns", server: last, addresses: [], silentServers };
}

/** A recursive query with a random id. */
export function encodeQuery(name: string, type: number, random: Random): Bytes {
  const words = (...values: number[]) => Uint8Array.from(values.flatMap((one) => [one >> 8, one]));
  const header = words(random.below(0x10000), FLAG_RECURSION_DESIRED, 1, 0, 0, 0);
  return concatBytes(header, encodeName(name.split(".")), words(type, CLASS_IN));
}

/** RFC 1035, section 4.1. A damaged reply gives the addresses before the damage. */
export function decodeAddresses(reply: Bytes): readonly string[] {
  const word = (at: number) => (reply[at] ?? 0) << 8 | (reply[at + 1] ?? 0);
  const afterName = (at: number): number => {
    for (let length; (length = reply[at] ?? 0) > 0 && length < 0xc0;) at += 1 + length;
    return at + (reply[at] ? 2 : 1);
  };
  const addresses: string[] = [];
  for (
    let left = word(6), at = afterName(HEADER_BYTES) + 4;
    left > 0 && at < reply.length;
    left--
  ) {
    const fields = afterName(at);
    at = fields + 10 + word(fields + 8);
    const [type, data] = [word(fields), reply.subarray(fields + 10, at)];
    if ((type === TYPE_A && data.length === 4) || (type === TYPE_AAAA && data.length === 16)) {
      addresses.push(`${IpAddress.fromBytes(data)}`);
    }
  }
  return addresses;
}
