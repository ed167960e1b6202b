import { plainDuration } from "../../../base/mod.ts";
import type { Actor, ClusterEvent, EventObject, FieldChange } from "../../../model/mod.ts";

/** Maximum number of fields in the line of an object that came or went. */
const MAX_FACTS = 3;

/** An event as one line for people, without its time. */
export function formatEvent(
  { actor, action, object, changes, omittedChanges }: ClusterEvent,
): string {
  if (action === "renewed") {
    return `${formatActor(actor)} asked for new certificates for ${formatObject(object)}`;
  }
  const isOwn = actor.id === object.id && action !== "removed" && actor.user === null;
  const sentence = `${formatActor(actor)} ${action}${isOwn ? "" : ` ${formatObject(object)}`}`;
  const isChange = action === "changed" ||
    changes.some(({ from, to }) => from !== null && to !== null);
  const parts = isChange
    ? changes.map((change) => formatField(change, [change.from, change.to]))
    : changes.slice(0, MAX_FACTS).map((change) => formatField(change, [change.to ?? change.from]));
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

function formatField({ field }: FieldChange, values: readonly (string | null)[]): string {
  const [, duration] = /^(\w+)Ms$/.exec(field) ?? [];
  const format = (value: string) =>
    duration === undefined ? quoted(value) : plainDuration(Number(value));
  const texts = values.map((value) => value === null ? "none" : format(value));
  return `${duration ?? quoted(field)} ${texts.join(" → ")}`;
}

/** Labels and versions are free text. Quoted, they cannot pose as a further field or event. */
function quoted(text: string): string {
  return /^[\w.,:/=@[\]-]+$/.test(text) ? text : JSON.stringify(text);
}
