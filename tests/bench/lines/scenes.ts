/** The scenes of the benchmark `lines`. Each yields rows of its table. */
import type { NodeView } from "../../../src/protocol/schema/mod.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { xfrmCounters } from "../../lab/esp/xfrm_counters.ts";
import { FAR } from "../../lab/sites/world.ts";
import { percentile } from "../statistics.ts";
import type { Shop } from "./shop.ts";

export const COLUMNS = ["bare", "overlay", "nebula"] as const;

/** A value for each column; null where it does not apply. */
type Row = readonly [title: string, values: readonly (number | null)[]];
type Scene = (shop: Shop, options: { readonly isQuick: boolean }) => AsyncIterable<Row>;

const cake = (mbit: number) => `cake bandwidth ${mbit}mbit nat diffserv3`;
const percent = (part: number, whole: number) => Math.round(1000 * part / whole) / 10;

function replayDrops({ cloud }: Shop) {
  return xfrmCounters(cloud.lab.path(`/run/netns/${FAR}`)).get("XfrmInStateSeqError") ?? NaN;
}

export const SCENES: Readonly<Record<string, Scene>> = {
  async *backup(shop, { isQuick }) {
    await shop.site.setDelay(30);
    const runs = [];
    for (const column of COLUMNS) {
      await shop.setUplink(cake(1));
      runs.push(await shop.run(column, isQuick ? 8 : 25, "backup", "call", "payments"));
    }
    yield ["call beside a backup, % lost", runs.map(({ call }) => percent(call.lost, call.sent))];
    yield [
      "payments beside it, 95th percentile, ms",
      runs.map(({ payments: { timesMs } }) =>
        timesMs.length === 0 ? null : Math.round(percentile(timesMs, 95))
      ),
    ];
    yield ["payments beside it, failed", runs.map(({ payments }) => payments.failed)];
  },

  /** A packet that 1,024 others overtake falls out of ESP's replay window. An unmarked upload overtakes the most. */
  async *replay(shop, { isQuick }) {
    const seconds = isQuick ? 5 : 15;
    await shop.site.setDelay(30);
    for (const mbit of [1, 50]) {
      for (const rival of ["call", "upload"] as const) {
        const run = async (column: "bare" | "overlay") => {
          await shop.setUplink(cake(mbit));
          return await shop.run(column, seconds, "backup", rival);
        };
        const before = replayDrops(shop);
        const [bare, overlay] = [await run("bare"), await run("overlay")];
        const title = `${mbit} Mbit/s, backup and ${rival}`;
        yield [`${title}: backup, kbit/s`, [bare.backup.kbit, overlay.backup.kbit, null]];
        if (rival === "upload") {
          yield [`${title}: upload, kbit/s`, [bare.upload.kbit, overlay.upload.kbit, null]];
        }
        const drops = percent(replayDrops(shop) - before, overlay.backup.packets);
        yield [`${title}: replay drops, % of backup`, [null, drops, null]];
      }
    }
  },

  /**
   * A guest may be too slow to fill 50 Mbit/s, and then nothing is reordered. With a tenth of the rate and all delays tenfold, the queues
   * hold as many packets. The upload starts while the backup has the whole line, so it overtakes a full window.
   */
  async *scaled(shop, { isQuick }) {
    const [leadSeconds, seconds] = isQuick ? [5, 10] : [15, 75];
    await shop.site.setDelay(300);
    await shop.setUplink(`${cake(5)} rtt 1s`);
    const before = replayDrops(shop);
    const [{ backup }, { upload }] = await Promise.all([
      shop.run("overlay", leadSeconds + seconds, "backup"),
      pause(leadSeconds * 1000).then(() => shop.run("overlay", seconds, "upload")),
    ]);
    const title = "50 Mbit/s at a tenth of the speed";
    yield [`${title}: backup, kbit/s`, [null, backup.kbit, null]];
    yield [`${title}: upload, kbit/s`, [null, upload.kbit, null]];
    const drops = percent(replayDrops(shop) - before, backup.packets);
    yield [`${title}: replay drops, % of backup`, [null, drops, null]];
  },

  async *dropouts(shop, { isQuick }) {
    const count = isQuick ? 1 : 6;
    const setLoss = async (lossPercent: number) => {
      await shop.setUplink(`netem delay 20ms loss ${lossPercent}%`);
      await shop.site.setDelay(20, { lossPercent });
    };
    const interrupt = async () => {
      for (let left = count; left > 0; left--) {
        await pause(5_000);
        await Promise.all([setLoss(100), pause(9_000)]);
        await setLoss(10);
      }
    };
    await setLoss(0);
    const [, ...runs] = await Promise.all([
      interrupt(),
      ...COLUMNS.map((column) =>
        shop.run(column === "overlay" ? "service" : column, 15 * count + 5, "sessions")
      ),
    ]);
    yield [`${count} × 9 s of outage, resets`, runs.map(({ sessions }) => sessions.resets)];
  },

  async *queue(shop, { isQuick }) {
    const seconds = isQuick ? 20 : 120;
    const unreachableSeconds = async () => {
      let totalMs = 0;
      for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs;) {
        const startMs = performance.now();
        await pause(1_000);
        const { alive } = await shop.cloud.socket.get<NodeView>(`/v1/nodes/${shop.box.name}`);
        if (!alive) totalMs += performance.now() - startMs;
      }
      return Math.round(totalMs / 1000);
    };
    await shop.site.setDelay(30);
    await shop.setUplink("tbf rate 1mbit burst 3000 latency 3s");
    const [unreachable, , ...runs] = await Promise.all([
      unreachableSeconds(),
      shop.run("bare", seconds, "upload"),
      ...COLUMNS.map((column) => shop.run(column, seconds, "payments")),
    ]);
    yield ["queue of 3 s, failed payments", runs.map(({ payments }) => payments.failed)];
    yield [`queue of 3 s, seconds unreachable of ${seconds}`, [null, unreachable, null]];
  },
};
