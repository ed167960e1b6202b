/** Outside names of workloads whose egress is counted or denied. */
import { type Bytes, IpAddress } from "../../../base/mod.ts";
import { MAX_TTL_SECONDS, type NameGate, type ResolvedAddress } from "../../../kernel/mod.ts";
import { egressOf } from "../../../protocol/mod.ts";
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
/** The length of the data of an address record, by its type. */
const ADDRESS_BYTES: Readonly<Record<number, number>> = { [TYPE_A]: 4, [TYPE_AAAA]: 16 };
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
  if (action === "allow") return await ask();
  const isAdmitted = action === "count" || await gate?.admits(client.id, query.name);
  // After `REFUSED`, musl would not try the rest of its search list.
  if (isAdmitted === false) return writeAnswer(query, transport, NXDOMAIN, []);
  if (!isAdmitted) return writeFailure(query, SERVFAIL);
  const reply = (await ask()).slice();
  try {
    await gate?.open(client.id, query.name, takeAddresses(reply, query));
    return reply;
  } catch {
    return action === "count" ? reply : writeFailure(query, SERVFAIL);
  }
}

/** The addresses to which a reply leads the name of its question, also by CNAMEs. Limits their TTLs in the reply. */
function takeAddresses(reply: Bytes, { questionEnd }: DnsQuery): readonly ResolvedAddress[] {
  if (responseCodeOf(reply) !== NOERROR) return [];
  const view = new DataView(reply.buffer, reply.byteOffset, reply.length);
  const aliases = new Map<string, string>();
  const found: (ResolvedAddress & { readonly owner: string })[] = [];
  // A truncated reply may end anywhere.
  for (let [at, left] = [questionEnd, view.getUint16(6)]; left > 0; left--) {
    const { name: owner, end } = readName(reply, at);
    const dataAt = end + 10;
    if (dataAt > reply.length || (at = dataAt + view.getUint16(end + 8)) > reply.length) break;
    if (view.getUint16(end + 2) !== CLASS_IN) continue;
    const type = view.getUint16(end);
    if (type === TYPE_CNAME) aliases.set(owner, readName(reply, dataAt).name);
    if (ADDRESS_BYTES[type] !== at - dataAt) continue;
    const ttlSeconds = Math.min(view.getUint32(end + 4), MAX_TTL_SECONDS);
    view.setUint32(end + 4, ttlSeconds);
    found.push({ owner, address: IpAddress.fromBytes(reply.subarray(dataAt, at)), ttlSeconds });
  }
  const chain = new Set([readName(reply, 12).name]);
  for (const name of chain) chain.add(aliases.get(name) ?? name);
  return found.filter(({ owner }) => chain.has(owner));
}

/** A name that may be compressed, as a text that serves only for comparing. A damaged one ends with the message. */
function readName(message: Bytes, start: number): { readonly name: string; readonly end: number } {
  let name = "";
  let end: number | undefined;
  for (let [at, steps] = [start, 0]; at < message.length && steps < MAX_STEPS; steps++) {
    const length = message[at] ?? 0;
    if (length === 0) return { name: name.toLowerCase(), end: end ?? at + 1 };
    if (length >= 0xc0) {
      end ??= at + 2;
      at = (length & 0x3f) << 8 | (message[at + 1] ?? 0);
    } else name += String.fromCharCode(...message.subarray(at, at += 1 + length));
  }
  return { name: "?", end: message.length };
}
