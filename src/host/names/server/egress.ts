/** Outside names of workloads, as the border needs them. */
import { type Bytes, IpAddress } from "../../../base/mod.ts";
import {
  MAX_TTL_SECONDS,
  type NameGate,
  type OutsideAnswer,
  type ResolvedAddress,
} from "../../../kernel/mod.ts";
import { egressOf, isOutsideName } from "../../../protocol/mod.ts";
import { CLASS_IN, NOERROR, NXDOMAIN, SERVFAIL, TYPE_A, TYPE_AAAA } from "./constants.ts";
import type { NameClient } from "./directory.ts";
import {
  type DnsQuery,
  type DnsTransport,
  responseCodeOf,
  writeAnswer,
  writeFailure,
} from "./message.ts";

const TYPE_CNAME = 5;
/** Where the name begins in the data of a record that leads to one: CNAME, MX and SRV. */
const TARGET_AT: Readonly<Record<number, number>> = { [TYPE_CNAME]: 0, 15: 2, 33: 6 };
/** The length of the data of an address record, by its type. */
const ADDRESS_BYTES: Readonly<Record<number, number>> = { [TYPE_A]: 4, [TYPE_AAAA]: 16 };
/** The flag TC, in the third byte of a message. */
const TRUNCATED = 2;
/** Maximum number of labels and pointers in a name, which ends a loop of pointers. */
const MAX_STEPS = 256;

/** A query that would go outside. */
export interface OutsideQuery {
  readonly query: DnsQuery;
  readonly transport: DnsTransport;
  readonly client: NameClient;
}

/** Asks only if the client's rules allow it, and opens the addresses before the client learns them. Never rejects. */
export async function askAcrossBorder(
  gate: NameGate | undefined,
  { query, transport, client }: OutsideQuery,
  ask: () => Promise<Bytes>,
): Promise<Bytes> {
  const action = egressOf(client.networks);
  const isAdmitted = action !== "deny" || await gate?.admits(client.id, query.name);
  // After `REFUSED`, musl would not try the rest of its search list.
  if (isAdmitted === false) return writeAnswer(query, transport, NXDOMAIN, []);
  if (!isAdmitted) return writeFailure(query, SERVFAIL);
  const given = await ask();
  const reply = given.slice();
  try {
    const answer = takeAnswer(reply, query);
    if (answer !== null) await gate?.open(client.id, answer);
  } catch {
    if (action === "deny") return writeFailure(query, SERVFAIL);
  }
  return action === "allow" ? given : reply;
}

/** Where a reply leads the name of its question, also by CNAMEs. Limits those TTLs in the reply. Null: the server has failed. */
function takeAnswer(
  reply: Bytes,
  { name, type: asked, questionEnd }: DnsQuery,
): OutsideAnswer | null {
  const code = responseCodeOf(reply);
  if (code !== NOERROR && code !== NXDOMAIN) return null;
  const view = new DataView(reply.buffer, reply.byteOffset, reply.length);
  const addresses: (ResolvedAddress & { readonly owner: string })[] = [];
  const leads:
    (OutsideAnswer["targets"][number] & { readonly owner: string; readonly type: number })[] = [];
  const count = code === NOERROR ? view.getUint16(6) : 0;
  // A truncated reply may end anywhere.
  for (let [at, left] = [questionEnd, count]; left > 0; left--) {
    const { name: owner, end } = readName(reply, at);
    const dataAt = end + 10;
    if (dataAt > reply.length || (at = dataAt + view.getUint16(end + 8)) > reply.length) break;
    const type = view.getUint16(end);
    const [targetAt, isAddress] = [TARGET_AT[type], ADDRESS_BYTES[type] === at - dataAt];
    if (view.getUint16(end + 2) !== CLASS_IN || (targetAt === undefined && !isAddress)) continue;
    const ttlSeconds = Math.min(view.getUint32(end + 4), MAX_TTL_SECONDS);
    view.setUint32(end + 4, ttlSeconds);
    if (targetAt !== undefined) {
      leads.push({ owner, type, name: readName(reply, dataAt + targetAt).name, ttlSeconds });
    } else {
      const address = IpAddress.fromBytes(reply.subarray(dataAt, at));
      addresses.push({ owner, address, ttlSeconds });
    }
  }
  const aliases = new Map(
    leads.filter(({ type }) => type === TYPE_CNAME).map((one) => [one.owner, one.name]),
  );
  const chain = new Set([readName(reply, 12).name]);
  for (const one of chain) chain.add(aliases.get(one) ?? one);
  const isWhole = ((reply[2] ?? 0) & TRUNCATED) === 0;
  return {
    name,
    family: !isWhole ? null : asked === TYPE_A ? 4 : asked === TYPE_AAAA ? 6 : null,
    addresses: addresses.filter(({ owner }) => chain.has(owner)),
    targets: leads.filter(({ owner, name }) => chain.has(owner) && isOutsideName(name)),
    hasRecords: count > 0,
  };
}

/** A name that may be compressed, in lower case. A dot within a label is escaped. A damaged one ends with the message. */
function readName(message: Bytes, start: number): { readonly name: string; readonly end: number } {
  const labels: string[] = [];
  let end: number | undefined;
  for (let [at, steps] = [start, 0]; at < message.length && steps < MAX_STEPS; steps++) {
    const length = message[at] ?? 0;
    if (length === 0) return { name: labels.join(".").toLowerCase(), end: end ?? at + 1 };
    if (length >= 0xc0) {
      end ??= at + 2;
      at = (length & 0x3f) << 8 | (message[at + 1] ?? 0);
    } else {
      const label = String.fromCharCode(...message.subarray(at + 1, at += 1 + length));
      labels.push(label.replaceAll("\\", "\\092").replaceAll(".", "\\046"));
    }
  }
  return { name: "?", end: message.length };
}
