/** What a process uses, by its directory in /proc. */

/** The unit of CPU time in /proc. */
const TICK_MS = 10;

/** Of all its threads. */
export function cpuMsOf(directory: string): number {
  const text = Deno.readTextFileSync(`${directory}/stat`);
  const [user, system] = text.slice(text.lastIndexOf(") ") + 2).split(" ").slice(11, 13);
  return (Number(user) + Number(system)) * TICK_MS;
}

/** In MB of 10⁶ bytes. */
export function residentMbOf(directory: string): number {
  const [, kib] = /^VmRSS:\s*(\d+)/m.exec(Deno.readTextFileSync(`${directory}/status`)) ?? [];
  return Number(kib) * 1024 / 1e6;
}

export function openFilesOf(directory: string): number {
  return [...Deno.readDirSync(`${directory}/fd`)].length;
}
