// uses: openssl
import assert from "node:assert/strict";
import type { ExternalRoot } from "../../../model/mod.ts";
import { withFiles } from "./openssl.ts";

/** Runs a shell command that writes `root.pem` and `root.key`. */
export async function makeRoot(command: string): Promise<ExternalRoot> {
  const made = { certificate: "", key: "" };
  await withFiles({}, async (cwd) => {
    const { success, stderr } = await new Deno.Command("sh", { args: ["-c", command], cwd })
      .output();
    assert(success, new TextDecoder().decode(stderr));
    made.certificate = Deno.readTextFileSync(`${cwd}/root.pem`);
    made.key = Deno.readTextFileSync(`${cwd}/root.key`);
  });
  return made;
}

/** The same `openssl req`, but it writes names as PrintableString. */
export function printable(command: string): string {
  return "printf '[req]\\ndistinguished_name=dn\\nstring_mask=nombstr\\n[dn]\\n' >cnf && " +
    `${command} -config cnf -addext subjectKeyIdentifier=hash`;
}
