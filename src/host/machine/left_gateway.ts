import { GATEWAY } from "../../kernel/gateway/mod.ts";
import { SANDBOX_PREFIX } from "../../kernel/mod.ts";
import {
  identifyNamedNamespace,
  listNamedNamespaces,
  namedNamespacePath,
} from "../../lib/sys/mod.ts";
import { processesWith } from "./processes.ts";

/**
 * Whether this host has a gateway that serves no agent and no network. Its tunnel holds the UDP port that a join needs.
 * An agent with different directories keeps its gateway open while it runs.
 */
export function hasLeftGateway(): boolean {
  const gateway = identifyNamedNamespace(GATEWAY);
  if (gateway === null) return false;
  if (listNamedNamespaces().some((name) => name.startsWith(SANDBOX_PREFIX))) return false;
  // The kernel shows the descriptor by the way in which it was opened.
  const files = [`net:[${gateway.inode}]`, Deno.realPathSync(namedNamespacePath(GATEWAY))];
  return processesWith(files).length === 0;
}
