import { encodeUtf8, isId } from "../../../base/mod.ts";
import type {
  Actor,
  ClusterEvent,
  CommandBodies,
  CommandEntry,
  CommandKind,
  FieldChange,
} from "../../../model/mod.ts";
import type { Tables } from "../tables.ts";
import { EVENT_RULES, type EventRule, type Shown } from "./event_rules.ts";

/** Maximum length of a field's name and of a value. */
const MAX_CHARACTERS = 200;
/** Maximum size of the changes of one event, as JSON. */
const MAX_CHANGES_BYTES = 1024;
const CLUSTER: Actor = { kind: "cluster", id: null, name: "", user: null };

/** The fields of an entry that name its caller. */
export type EntryCaller = Pick<CommandEntry, "principal" | "user">;

/** Call it before a command changes the state, and its result afterwards: that adds the command's event. */
export function beginEvent<Kind extends CommandKind>(
  tables: Tables,
  kind: Kind,
  body: CommandBodies[Kind],
  { principal, user }: EntryCaller,
): () => void {
  const rule: EventRule<CommandBodies[Kind]> | null = EVENT_RULES[kind];
  if (rule === null) return () => {};
  const callerId = principal.slice(principal.indexOf(":") + 1);
  const caller = actorOf(tables, callerId, user);
  if (rule.onlyByPeople && user === undefined && caller?.kind !== "operator") return () => {};
  const before = rule.show(tables, body);
  return () => {
    const after = rule.show(tables, body);
    const shown = after ?? before;
    const all = changesOf(before, after);
    if (shown === undefined || (rule.action === "changed" && all.length === 0)) return;
    const changes = fitting(all);
    // A host that founds or joins a cluster is in the state only now.
    const actor = caller ?? actorOf(tables, principal === "anonymous" ? shown.id : callerId, user);
    const event: ClusterEvent = {
      revision: tables.revision,
      atMs: tables.timeMs,
      actor: actor ?? unknownActor(principal, callerId),
      action: typeof rule.action === "string" ? rule.action : rule.action(body),
      object: { kind: shown.kind, id: shown.id, name: shown.name },
      changes,
      omittedChanges: all.length - changes.length,
      routine: rule.routine === "always" || shown.isRoutine === true ||
        (rule.routine === "by-leader" && principal === "leader"),
    };
    if (tables.operators.get(callerId)?.limits === undefined) tables.events.add(event);
    else tables.events.addOfOperator(event);
  };
}

function actorOf(tables: Tables, id: string, user: string | undefined): Actor | undefined {
  const operator = tables.operators.get(id);
  if (operator !== undefined) return { kind: "operator", id, name: operator.name, user: null };
  const node = tables.nodes.get(id);
  return node && { kind: "node", id, name: node.facts.hostname, user: user ?? null };
}

/** The leader, or a caller that was removed while its request was under way. */
function unknownActor(principal: string, id: string): Actor {
  if (!isId(id)) return CLUSTER;
  return {
    kind: principal.startsWith("operator:") ? "operator" : "node",
    id,
    name: id,
    user: null,
  };
}

function changesOf(before: Shown | undefined, after: Shown | undefined): FieldChange[] {
  const changes: FieldChange[] = [];
  if (before !== undefined && after !== undefined && before.name !== after.name) {
    changes.push({ field: "name", from: cut(before.name) || null, to: cut(after.name) || null });
  }
  for (const field of Object.keys({ ...before?.fields, ...after?.fields })) {
    const from = before?.fields[field] ?? null;
    const to = after?.fields[field] ?? null;
    if (from === to) continue;
    changes.push({
      field: cut(field),
      from: from === null ? null : cut(String(from)),
      to: to === null ? null : cut(String(to)),
    });
  }
  return changes;
}

/** The changes for which an event has room. */
function fitting(changes: readonly FieldChange[]): readonly FieldChange[] {
  // A UTF-16 code unit takes at most three bytes.
  if (JSON.stringify(changes).length * 3 <= MAX_CHANGES_BYTES) return changes;
  let roomBytes = MAX_CHANGES_BYTES;
  return changes.filter((change) => {
    const sizeBytes = encodeUtf8(JSON.stringify(change)).length + 1;
    if (sizeBytes > roomBytes) return false;
    roomBytes -= sizeBytes;
    return true;
  });
}

function cut(text: string): string {
  return text.length <= MAX_CHARACTERS ? text : `${text.slice(0, MAX_CHARACTERS).toWellFormed()}…`;
}
