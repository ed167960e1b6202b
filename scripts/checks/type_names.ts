/**
 * The rule that each fact has one type, as a pure check: no two folders of src export a type of the same name.
 *
 * @module
 */
import { folderOf, type SourceFile } from "./layers.ts";

const PORT = "one folder declares the interface that it needs, and `sys` the one that it offers";

/** Names that more than one folder may export, with the reason. */
export const homonyms: Readonly<Record<string, string>> = {
  Command: "in `model` a change of the state, in `cli` what a person types",
  FrameChannel: PORT,
  FrameListener: PORT,
  NotificationListener: PORT,
  Leadership: "in `raft` the work of a leader, in `store` its term, which is all that callers see",
  Membership: "in `raft` the voters and learners, in `cli` the cluster that a host belongs to",
  Message: "both the paper on Raft and the kernel's netlink call it so",
  PeerStatus: "a peer is a manager in `raft`, and a host with SAs in `ipsec`",
  Role: "in `raft` leader, follower or candidate, in `base` what a certificate allows",
  Route: "of HTTP requests in `api`, of packets in `netlink`",
};

const EXPORTED_TYPE = /^export (?:abstract )?(?:interface|type|class) (\w+)/gm;

/** All violations, one sentence each. */
export function checkTypeNames(
  files: readonly SourceFile[],
  allowed: Readonly<Record<string, string>> = homonyms,
): string[] {
  const filesOf = new Map<string, Map<string, string>>();
  for (const { path, text } of files) {
    const folder = folderOf(path);
    if (folder === undefined) continue;
    for (const [, name = ""] of text.matchAll(EXPORTED_TYPE)) {
      filesOf.set(name, (filesOf.get(name) ?? new Map()).set(folder, path));
    }
  }
  const twins = [...filesOf].filter(([, paths]) => paths.size > 1);
  return [
    ...twins.filter(([name]) => !Object.hasOwn(allowed, name)).map(([name, paths]) =>
      `${[...paths.values()].join(" and ")} export a type ${name}: import one, or rename one`
    ),
    ...Object.keys(allowed).filter((name) => (filesOf.get(name)?.size ?? 0) < 2).map((name) =>
      `no two folders export a type ${name}: remove it from the list in scripts/checks/type_names.ts`
    ),
  ];
}
