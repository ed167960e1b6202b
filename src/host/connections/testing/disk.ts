/** The logs of one host in a temporary directory, with a clock that the test sets and no timers of a minute. */
import { realClock } from "../../../base/testing/clock.ts";
import { ConnectionLogs } from "../mod.ts";

export const SHOP = { id: "s".repeat(26), name: "shop" };
export const START_MS = Date.parse("2024-01-04T00:00:00Z");

/** One connection between two workloads. */
export const sum = (from, to, more = {}) => ({
  from: { kind: "workload", ip: "10.64.0.2", name: from },
  to: { kind: "workload", ip: "10.64.0.3", name: to },
  protocol: "tcp",
  port: 5432,
  verdict: "allowed",
  direction: "internal",
  connections: 1,
  sentBytes: 1000,
  sentPackets: 10,
  receivedBytes: 500,
  receivedPackets: 5,
  ...more,
});

export class Disk {
  directory = Deno.makeTempDirSync();
  root = `${this.directory}/connections`;
  nowMs = START_MS;
  freeBytes = Infinity;
  nodeId = "a".repeat(26);
  /** The delay of the last timer that was too long to be set. */
  timerMs;
  logs;
  #quotas;

  constructor(quotas) {
    this.#quotas = quotas;
    this.restart();
  }

  /** A new agent, after `kill -9`. */
  restart(startedAtMs = this.nowMs) {
    return this.logs = new ConnectionLogs({
      root: this.root,
      spoolDirectory: `${this.directory}/run`,
      clock: {
        ...realClock,
        nowMs: () => this.nowMs,
        schedule: (delayMs, action) => {
          if (delayMs <= 1000) return realClock.schedule(delayMs, action);
          this.timerMs = delayMs;
          return () => {};
        },
      },
      logger: {
        warn: (message, { reason }) => {
          throw new Error(`${message}: ${reason}`);
        },
      },
      nodeId: this.nodeId,
      startedAtMs,
      hostname: () => "host1",
      freeBytes: () => this.freeBytes,
      source: () => null,
      quotas: this.#quotas,
    });
  }

  reboot() {
    Deno.removeSync(`${this.directory}/run`, { recursive: true });
    return this.restart();
  }

  open(network = SHOP, isLate = false) {
    const sink = this.logs.open(network, { isLate });
    sink.setOperator(network.operatorId);
    return sink;
  }

  /** Counts these sums, and ends the minute after so long. */
  async pass(sink, sums, durationMs = 60_000) {
    sink.add(sums, [], {});
    this.nowMs += durationMs;
    await this.logs.flush();
  }

  search(query = {}, { id, name } = SHOP, patterns) {
    const since = new Date(START_MS).toISOString();
    return this.logs.search({
      networkId: id,
      networkName: name,
      query: { since, ...query },
      patterns,
    });
  }

  /** The paths of a network's files that have this ending, oldest first. */
  files(ending = "", { id, name } = SHOP) {
    const directory = `${this.root}/${name}.${id}`;
    return [...Deno.readDirSync(directory)].map((one) => `${directory}/${one.name}`)
      .filter((path) => path.endsWith(ending)).sort();
  }

  [Symbol.dispose]() {
    Deno.removeSync(this.directory, { recursive: true });
  }
}
