import type { LogLevel } from "../base/mod.ts";
import { type HostApp, listenForScrapes } from "../host/api/mod.ts";
import { forgetJoin, pathsOf, serveOnSocket, StateFiles } from "../host/files/mod.ts";
import {
  checkAttachments,
  checkCredentials,
  type HostAgent,
  protectDirectory,
  readCheckedRecord,
  resumeProxy,
} from "../host/mod.ts";
import { adoptStateDirectory, checkContainer, OtherServices } from "../host/service/mod.ts";
import { parseGivenAddress } from "../host/underlay/mod.ts";
import { LockableFiles } from "../lib/autolock/mod.ts";
import { createLogger, lockFile, onStopSignal, systemClock, systemRandom } from "../lib/sys/mod.ts";
import type { Directories } from "../model/mod.ts";
import { faultIf } from "../protocol/mod.ts";
import { hostApp } from "./host_api.ts";
import { untilUnlocked } from "./locked.ts";
import { ManagerRole } from "./manager_role.ts";
import { openMachine, type RunningHost, startHost } from "./running_host.ts";
import { settleStore } from "../host/machine/mod.ts";
import { AGENT_VERSION } from "./version.ts";

/** Default port of `--metrics`. */
const METRICS_PORT = 7444;

/** Options of {@linkcode runDaemon}. */
export interface DaemonOptions extends Directories {
  readonly logLevel: LogLevel;
  /** Whether a service manager has started this process. */
  readonly isService?: boolean;
  /** Where to serve metrics by plain HTTP. */
  readonly metrics?: string | undefined;
  /** Called when the agent answers on its socket. */
  readonly onStarted?: () => void;
  /** Called once, when the kernel has the newest projection for the first time. */
  readonly onReady: () => void;
  /** Called when readiness depends on a person who has to unlock a manager, or on a leader that does not answer. */
  readonly onWaiting?: (reason: string) => void;
}

/** A different agent runs with these directories. */
export class AlreadyRunningError extends Error {
  /** `AlreadyRunningError`. */
  override name = "AlreadyRunningError";
}

/** Runs a node until it is told to stop; resolves with the process's exit code. */
export async function runDaemon(options: DaemonOptions): Promise<number> {
  const paths = pathsOf(options);
  const scrapesAt = options.metrics === undefined
    ? null
    : parseGivenAddress(options.metrics, METRICS_PORT);
  const lock = lockFile(paths.lock);
  if (lock.kind === "held") {
    throw new AlreadyRunningError(
      `Another agent is already running (process ${
        lock.holderPid ?? "unknown"
      }): ${paths.lock} is locked`,
    );
  }
  settleStore(options);
  const logger = createLogger({ level: options.logLevel, files: paths });
  const containerFaults = checkContainer(options, (line) => logger.warn(line));
  const stop = Promise.withResolvers<number>();
  const files = new LockableFiles(new StateFiles(options.stateDir), systemRandom);
  const record = readCheckedRecord(options, files);
  checkAttachments(options, record);
  protectDirectory(options);
  forgetJoin(options);
  adoptStateDirectory(options, (line) => logger.warn(line));
  const others = OtherServices.ofService(options, (line) => logger.warn(line));
  others?.excludeLinks();
  others?.followAutolock(files);
  logger.info("The agent starts", {
    version: AGENT_VERSION,
    node: record.nodeId,
    role: record.role,
  });
  if (await untilUnlocked(files, options, logger) === "stopped") return 0;
  checkCredentials(options, files, record);
  const proxyFaults = resumeProxy({
    environment: Deno.env,
    files,
    clock: systemClock,
    warn: (why) => logger.warn(why),
  });

  let agent: HostAgent | null = null;
  // The control port is open before the rest of the host runs.
  const started = Promise.withResolvers<{ host: RunningHost; app: HostApp }>();
  const metrics = async (): Promise<string> => {
    const [{ measure }, { host, app }] = await Promise.all([
      import("./metrics.ts"),
      started.promise,
    ]);
    const api = { socket: app.counters, ...manager.counters && { control: manager.counters } };
    return measure({ ...host.measured(), status: await host.status(), api });
  };
  const machine = openMachine(files);
  const manager = new ManagerRole({
    address: machine.addresses.usableControlAddress,
    metrics,
    files,
    directory: paths.store,
    logger,
    onAutolock: () => {
      others?.followAutolock(files);
      agent?.factsChanged();
    },
    onPackets: (stream) => agent === null ? stream.close() : host.farPaths.accept(stream),
    onStranger: (address) => agent?.consider(address),
    stop: (code) => stop.resolve(code),
  });
  await manager.start();
  const host: RunningHost = await startHost(
    options,
    machine,
    files,
    logger,
    manager,
    { close: () => closeServers() },
    (code) => stop.resolve(code),
  );
  agent = host.agent;
  const app = hostApp(host, manager, logger, metrics);
  const server = serveOnSocket(options, app);
  const scrapes = scrapesAt && listenForScrapes(scrapesAt, app, logger);
  const closeServers = (): Promise<void> => {
    scrapes?.close();
    return server.shutdown();
  };
  agent.addFaults(() => faultIf("no-metrics", scrapes?.fault()));
  agent.addFaults(proxyFaults);
  agent.addFaults(() => containerFaults);
  started.resolve({ host, app });
  options.onStarted?.();
  host.agent.ready.then(options.onReady);
  host.agent.startedAlone.then(() => {
    if (host.agent.worksAlone) {
      options.onWaiting?.("This host is offline and waiting for a manager");
    }
  });

  const removeListener = onStopSignal(() => stop.resolve(0));
  const code = await stop.promise;
  logger.info("The agent stops; the kernel goes on forwarding", { code });
  removeListener();
  await host.close();
  lock.lock.release();
  return code;
}
