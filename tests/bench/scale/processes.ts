/** What a process uses, by its directory in /proc. */

/** The unit of CPU time in /proc. */
const TICK_MS = 10;

/** Of all its threads. */
export function cpuMsOf(directory: string): number {
  const text = Deno.readTextFileSync(`${directory}/stat`);
  const [user, system] = text.slice(text.lastIndexOf(") ") + 2).split(" ").slice(11, 13);
  return (Number(user) + Number(system)) * TICK_MS;
}

/** Of a process and all its descendants, also those that have ended. */
export function treeCpuMsOf(pid: number): number {
  const [directory, read] = [`/proc/${pid}`, Deno.readTextFileSync];
  const children = [...Deno.readDirSync(`${directory}/task`)].flatMap(({ name }) =>
    read(`${directory}/task/${name}/children`).match(/\d+/g) ?? []
  );
  const text = read(`${directory}/stat`);
  const ticks = text.slice(text.lastIndexOf(") ") + 2).split(" ").slice(11, 15);
  return [...ticks.map((one) => Number(one) * TICK_MS), ...children.map(Number).map(treeCpuMsOf)]
    .reduce((sum, ms) => sum + ms);
}

/** In MB of 10⁶ bytes. */
export function residentMbOf(directory: string): number {
  const [, kib] = /^VmRSS:\s*(\d+)/m.exec(Deno.readTextFileSync(`${directory}/status`)) ?? [];
  return Number(kib) * 1024 / 1e6;
}

export function openFilesOf(directory: string): number {
  return [...Deno.readDirSync(`${directory}/fd`)].length;
}
