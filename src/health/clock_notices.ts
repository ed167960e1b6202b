import { plainDuration, plainTime } from "../base/mod.ts";
import type { Notice, Observation } from "./notice.ts";
import * as say from "./wording.ts";

/** Notices about clocks. No host knows the true time, so only a majority names the clock to look at first. */
export function* clockNotices(
  { host, nodes = [], managers, nowMs }: Observation,
): Iterable<Notice> {
  if (host?.datesRefused) yield say.datesRefused(host.hostname, plainTime(nowMs));
  const alive = nodes.filter(({ alive }) => alive);
  const differing = alive.filter(({ clockAheadMs }) => clockAheadMs !== undefined);
  const leader = managers?.items.find(({ standing }) => standing === "leader");
  if (leader !== undefined && differing.length > alive.length / 2) {
    yield say.leaderClockDiffers(leader.hostname);
    return;
  }
  const isListed = host === undefined || differing.some(({ id }) => id === host.nodeId);
  for (const { hostname, clockAheadMs } of isListed ? differing : [host, ...differing]) {
    if (clockAheadMs === undefined) continue;
    const direction = clockAheadMs > 0 ? "ahead of" : "behind";
    yield say.clockDiffers(hostname, `${plainDuration(Math.abs(clockAheadMs))} ${direction}`);
  }
}
