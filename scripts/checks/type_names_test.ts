import assert from "node:assert/strict";
import { checkTypeNames } from "./type_names.ts";

const declarations: Record<string, string> = {
  "src/lib/raft/message.ts": "export type Message = string;\nexport interface Term {}",
  "src/lib/netlink/message.ts": "export interface Message<Body> {}",
  "src/lib/netlink/rtnl/route.ts": "export class Term {}",
  "src/lib/raft/log.ts": "interface Private {}\nexport { type Message } from './message.ts';",
  "src/lib/netlink/socket.ts": "interface Private {}",
};
const files = Object.entries(declarations).map(([path, text]) => ({ path, text, imports: [] }));

Deno.test("an exported type name belongs to one folder, or is in the list", () => {
  assert.deepEqual(checkTypeNames(files, { Message: "both are the field's word" }), [
    "src/lib/raft/message.ts and src/lib/netlink/rtnl/route.ts export a type Term: import one, or rename one",
  ]);
});

Deno.test("a name in the list that only one folder exports is reported", () => {
  const [message, ...others] = checkTypeNames(files, { Message: "", Term: "", Private: "" });
  assert.match(message ?? "", /no two folders export a type Private: remove it/);
  assert.deepEqual(others, []);
});
