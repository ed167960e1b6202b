/** The module `resolve`, with the action that may follow it. See nsswitch.conf(5). */
const RESOLVE = /(?<=[\s:])resolve(?![\w-])\s*(?:\[[^\]]*\])?/g;

/**
 * The host's `nsswitch.conf` as a workload needs it, or null if it serves as it is. nss-resolve asks the host's systemd-resolved
 * through a socket, and so bypasses the workload's name server.
 */
export function withoutResolved(nsswitch: string): string | null {
  const changed = nsswitch.replace(/^[ \t]*hosts[ \t]*:[^#\n]*/gm, (line) => {
    // Without `dns`, nothing would read resolv.conf.
    const rest = line.replace(RESOLVE, /\bdns\b/.test(line) ? "" : "dns ");
    return rest === line ? line : rest.replace(/\s+/g, " ").trimEnd();
  });
  return changed === nsswitch ? null : changed;
}
