import { Level } from "../protocol/mod.ts";
import type { NodeView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";

const BY_SSH = /^ssh (?:-t )?(\S+) (.+)$/;
/** Commands that only ask the agent what is wrong. */
const DIAGNOSIS = /^agent (status|doctor|plan)$/;

/**
 * Replaces advice to log in to a connected host. Its agent can be diagnosed through the leader. Other commands must still
 * run on the host, but ssh seldom reaches a box in a spoke, so the text names them and leaves the means open.
 */
export function withoutSsh(
  notices: readonly Notice[],
  nodes: readonly NodeView[] = [],
): readonly Notice[] {
  const connected = new Map(nodes.filter(({ alive }) => alive).map((one) => [one.hostname, one]));
  return notices.map((notice) => {
    const { command = "", ...rest } = notice;
    const [, host = "", remote = ""] = BY_SSH.exec(command) ?? [];
    const node = connected.get(host);
    if (node === undefined) return notice;
    if (DIAGNOSIS.test(remote) && node.featureLevel >= Level.unattended) {
      return { ...rest, command: `agent node logs ${host}` };
    }
    return node.isSpoke ? { ...rest, text: `${rest.text} On ${host}, run \`${remote}\`.` } : notice;
  });
}
