/**
 * gVisor has its own loopback device, so nothing answers at 127.0.0.11 there (gVisor issue 7523). The driver therefore writes the
 * network's name server into such a container's `resolv.conf`. As in `hosts_files.ts`, only its files show which container joins.
 *
 * Older versions of Docker write both files after their last call to the driver, so the driver also watches them during the start.
 */
import type { Attachment } from "../../../model/mod.ts";
import { editContainerFile } from "./hosts_files.ts";

/** How long a start may take. */
const START_MS = 30_000;
/** The first line of an edited file. It ends with the container's address on the server's network. */
const MARK = "# gVisor cannot reach Docker's name server, so agent chose the server for ";

/** Whether a runtime of Docker is gVisor, judging by its name. */
export function isGvisor(runtime: string | undefined): boolean {
  return /runsc|gvisor/i.test(runtime ?? "");
}

/** Gives an attachment's name server to its container, if that has one of these directories and runs in gVisor. Never rejects. */
export async function redirectSandbox(
  directories: readonly string[],
  attachment: Attachment | undefined,
): Promise<void> {
  const [server, ip] = [attachment?.dns.nameservers[0], attachment?.interfaces[0]?.ip];
  if (server === undefined || ip === undefined) return;
  // A container may be removed meanwhile.
  await Promise.allSettled(directories.map(async (directory) => {
    const { mtime } = await Deno.stat(`${directory}/hosts`);
    if (Date.now() - (mtime?.getTime() ?? 0) > START_MS) return;
    const { Runtime, ExtraHosts } = JSON.parse(
      await Deno.readTextFile(`${directory}/hostconfig.json`),
    );
    // `--add-host` may have put the address into a different container's file.
    if (!isGvisor(Runtime) || ExtraHosts?.some((one: string) => one.endsWith(`:${ip}`))) return;
    await redirect(directory, ip, server);
    const changes = Deno.watchFs([`${directory}/hosts`, `${directory}/resolv.conf`]);
    Deno.unrefTimer(setTimeout(() => changes.close(), START_MS));
    void (async () => {
      for await (const { kind } of changes) {
        if (kind === "modify") await redirect(directory, ip, server);
      }
    })().catch(() => {});
  }));
}

async function redirect(directory: string, ip: string, server: string): Promise<void> {
  let hosts: readonly string[] = [];
  await editContainerFile(`${directory}/hosts`, (lines) => hosts = lines);
  const has = (address: string) => hosts.some((line) => line.startsWith(`${address}\t`));
  if (!has(ip)) return;
  await editContainerFile(`${directory}/resolv.conf`, (lines) => {
    // A running sandbox does not get the interface of a further network. But an edited file also outlasts a disconnect.
    if (lines.some((line) => line.startsWith(MARK) && has(line.slice(MARK.length)))) return lines;
    const others = lines.filter((line) => !line.startsWith("nameserver") && !line.startsWith(MARK));
    // Without any server, dockerd is in the middle of its write.
    return others.length === lines.length ? lines : [MARK + ip, `nameserver ${server}`, ...others];
  });
}
