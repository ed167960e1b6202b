import { plainDuration } from "../../../base/mod.ts";
import type { Actor, ClusterEvent, EventObject, FieldChange } from "../../../model/mod.ts";
import { DEFAULT_SITE } from "../../../protocol/mod.ts";

/** Maximum number of fields in the line of an object that came or went. */
const MAX_FACTS = 3;

/** What people call a field, where that is not its own name in words. */
const FIELD_WORDS: ReadonlyMap<string, string> = new Map([
  ["allowedNodes", "allowed hosts"],
  ["unguardedNodes", "unguarded hosts"],
  ["vtepAddress", "underlay address"],
  ["epoch", "key"],
  ["epochLimitMs", "limit for old keys"],
  ["rotationIntervalMs", "key rotation interval"],
  ["ip", "address"],
  ["subnet6", "IPv6 prefix"],
  ["isHost", "host's interface"],
  ["hasPods", "pods"],
  ["isSpare", "spare"],
  ["spare", "spare endpoints"],
  ["ipRange", "range of addresses"],
  ["guardsBridges", "guards bridges"],
  ["shareLabels", "shared labels"],
  ["logConnections", "logs connections"],
  ["isPods", "for pods"],
  ["isSpoke", "spoke"],
  ["isConfirmed", "confirmed"],
  ["level", "format level"],
]);

/** What a field means while it has no value, where that is not "none". */
const UNSET: ReadonlyMap<string, string> = new Map([
  ["site", DEFAULT_SITE],
  ["relay", "default"],
  ["hasPods", "no"],
  ["guardsBridges", "no"],
  ["compose", "no"],
  ["isConfirmed", "no"],
  ["defaultAction", "allow"],
  ["egress", "allow"],
  ["ingress", "allow"],
  ["siteMtuBytes", "default"],
  ["workAlone", "on"],
  ["copyDscp", "on"],
]);

/** An event as one line for people, without its time. */
export function formatEvent(
  { actor, action, object, changes, omittedChanges }: ClusterEvent,
): string {
  if (action === "renewed" && object.kind !== "device") {
    return `${formatActor(actor)} asked for new certificates for ${formatObject(object)}`;
  }
  const isOwn = actor.id === object.id && action !== "removed" && actor.user === null;
  const sentence = `${formatActor(actor)} ${action}${isOwn ? "" : ` ${formatObject(object)}`}`;
  const isChange = action === "changed" ||
    (action === "applied" && changes[0]?.field !== "subnet") ||
    changes.some(({ from, to }) => from !== null && to !== null);
  const parts = isChange
    ? changes.map((change) => formatChange(change))
    : changes.slice(0, MAX_FACTS).map((change) => formatFact(change));
  if (isChange && omittedChanges > 0) parts.push(`${omittedChanges} more`);
  return parts.length === 0 ? sentence : `${sentence}: ${parts.join(", ")}`;
}

function formatActor({ kind, name, user }: Actor): string {
  if (kind === "cluster") return "the leader";
  if (kind === "operator") return `operator ${name}`;
  if (user === null) return name;
  return user === "root" ? `root on ${name}` : `root on ${name} (${user}, says the host)`;
}

function formatObject({ kind, id, name }: EventObject): string {
  return kind === "cluster" || kind === "authority" ? `the ${kind}` : `${kind} ${name || id}`;
}

/** A field of an object that came or went: `subnet 10.64.0.0/24`, `not encrypted`. */
function formatFact({ field, from, to }: FieldChange): string {
  const value = to ?? from;
  if (isFlag(field, value)) return value === "true" ? wordsOf(field) : `not ${wordsOf(field)}`;
  if (field === "allowedNodes" && value === "any") return "open to all hosts";
  return `${wordsOf(field)} ${formatValue(field, value)}`;
}

function formatChange({ field, from, to }: FieldChange): string {
  if (field.startsWith("rules.")) {
    return `${to === null ? "removed" : "added"} rule ${quoted(to ?? from ?? "")}`;
  }
  return `${wordsOf(field)} ${formatValue(field, from)} → ${formatValue(field, to)}`;
}

/** `underlayMtuBytes` is `underlay MTU`, and `labels.rack` is `label rack`. */
function wordsOf(field: string): string {
  if (field.startsWith("labels.")) return `label ${quoted(field.slice("labels.".length))}`;
  if (/^(routes|services|records)\./.test(field)) return field.replace("s.", " ");
  return FIELD_WORDS.get(field) ??
    field.replace(/(Ms|Bytes)$/, "").replace(/[A-Z]/g, (capital) => ` ${capital.toLowerCase()}`)
      .replace(/\b(mtu|vxlan)\b/g, (acronym) => acronym.toUpperCase());
}

function formatValue(field: string, value: string | null): string {
  if (value === null) return UNSET.get(field) ?? "none";
  if (isFlag(field, value)) return value === "true" ? "yes" : "no";
  return /^\w+Ms$/.test(field) ? plainDuration(Number(value)) : quoted(value);
}

/** Events keep all values as text. */
function isFlag(field: string, value: string | null): boolean {
  return [
    "encrypted",
    "internal",
    "relay",
    "isHost",
    "hasPods",
    "isSpare",
    "isPods",
    "isSpoke",
    "isConfirmed",
    "needsApproval",
    "guardsBridges",
    "compose",
  ].includes(
    field,
  ) && value !== null;
}

/** Labels and versions are free text. Quoted, they cannot pose as a further field or event. */
function quoted(text: string): string {
  return /^[\w.,:/=@[\]-]+$/.test(text) ? text : JSON.stringify(text);
}
