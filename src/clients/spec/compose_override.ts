/** The override file that `agent apply` writes, so that the user's own file stays as it is. Pure. */
import { Document } from "yaml";
import type { ComposePatch } from "./compose_edits.ts";

const HEAD = "# Written by `agent apply --write-override";

/** What an override file says of how it was made; null: a person has written it. */
export function readOverrideHead(
  text: string,
): { readonly hasServices: boolean; readonly project: string | undefined } | null {
  const plain = text.replace(/^\ufeff/, "");
  return plain.startsWith(HEAD)
    ? {
      hasServices: plain.startsWith(`${HEAD} --services`),
      project: /^name: "?([\w-]+)/m.exec(plain)?.[1],
    }
    : null;
}

/** It names the project, so that the networks have the same names on each host. */
export function formatOverride(
  project: string,
  patches: readonly ComposePatch[],
  { hasServices }: { readonly hasServices: boolean },
): string {
  const document = new Document({ name: project }, {
    compat: "yaml-1.1",
    aliasDuplicateObjects: false,
  });
  for (const { path, value, tag } of patches) {
    // Compose takes any value behind `!reset`.
    document.setIn(
      path,
      Object.assign(document.createNode(tag === "!reset" ? [] : value), tag && { tag }),
    );
  }
  const head = `${HEAD}${
    hasServices ? " --services" : ""
  }\`, which replaces this file. It needs Compose 2.24.4.`;
  return `${head}\n${document.toString({ lineWidth: 0 })}`;
}
