import type { Fault } from "../model/mod.ts";
import { FAULT_TABLE } from "./fault_table.ts";
import type { FaultRow } from "./faults/row.ts";
import type { CheckupNote, Notice, Observation } from "./notice.ts";
import * as say from "./wording.ts";

/** Text that is one word for a shell, and no option. */
const PLAIN_WORD = /^[\w/][\w/.:@%+=,-]*$/;
/** Stands for a value that must not get into a command. */
const UNFIT = "\0";

const ROWS: ReadonlyMap<string, FaultRow<string>> = new Map(Object.entries(FAULT_TABLE));

/** The host whose faults they are. */
export interface FaultyHost {
  readonly hostname: string;
  /** Whether the reader is on a different machine. */
  readonly isRemote: boolean;
}

/** A notice for each fault of one host that no other one hides. */
export function faultNotices(faults: readonly Fault[], host: FaultyHost): readonly Notice[] {
  const hidden = new Set<string>(faults.flatMap(({ code }) => ROWS.get(code)?.hides ?? []));
  return faults.filter(({ code }) => !hidden.has(code) && !ROWS.get(code)?.isNote)
    .map((fault) => noticeOf(fault, host));
}

/** The faults of all hosts that are only notes. Several hosts may report the same one. */
export function faultNotes({ host, nodes = [] }: Observation): readonly CheckupNote[] {
  const notes = [...host ? [host] : [], ...nodes.filter(({ alive }) => alive)]
    .flatMap(({ hostname, hostFaults = [] }) =>
      hostFaults.filter(({ code }) => ROWS.get(code)?.isNote)
        .map((fault) => noticeOf(fault, { hostname, isRemote: true }))
    );
  return [
    ...new Map(notes.map(({ subject, title, text }) => [title, { subject, title, text }])).values(),
  ];
}

function noticeOf(fault: Fault, { hostname: host, isRemote }: FaultyHost): Notice {
  const ssh = isRemote ? `ssh -t ${host} ` : "";
  const row = ROWS.get(fault.code);
  if (row === undefined) return say.unknownFault(host, fault, ssh);
  const given = new Map(Object.entries({ ...fault.arguments, subject: fault.subject }));
  const word = (shown: (value: string | null) => string): Notice =>
    row.notice(
      new Proxy<Record<string, string>>({}, {
        get: (_, name: string) =>
          name === "host" ? host : name === "ssh" ? ssh : shown(given.get(name) ?? null),
      }),
    );
  const notice = word((value) => value ?? "?");
  // The values are a worker's words, and root may paste the command.
  const { command } = word((value) => value !== null && PLAIN_WORD.test(value) ? value : UNFIT);
  if (!command?.includes(UNFIT)) return notice;
  const { subject, tone, title, text } = notice;
  return { subject, tone, title, text };
}
