import type { Logger, LogLevel } from "../base/mod.ts";
import { createHostApp, type HostApp } from "../api/mod.ts";
import { LockableFiles } from "../autolock/mod.ts";
import {
  DockerResolvers,
  hostResolver,
  MachineHost,
  MachineNameService,
  MachineWorkloads,
  RunDirectory,
  StateFiles,
} from "../machine/mod.ts";
import type { Directories, FollowOptions, HostStatus } from "../model/mod.ts";
import { BootId, BootKeys, HostAgent, HostError, IdentityStore } from "../node/mod.ts";
import { GATEWAY_UNTRIED, probeGateway } from "../gateway/mod.ts";
import { probeEncryption } from "../ipsec/mod.ts";
import { hostInterfaces, missingAddresses } from "../overlay/mod.ts";
import { NameServer } from "../names/mod.ts";
import {
  bootId,
  createLogger,
  lockFile,
  returnFreeMemory,
  systemClock,
  systemRandom,
  Watcher,
} from "../sys/mod.ts";
import { DEFAULT_SETTINGS } from "../state/mod.ts";
import { AddressWatch } from "./address_watch.ts";
import { Announcements } from "./announcements.ts";
import { AddressError, parseGivenAddress } from "./addresses.ts";
import { HostDescription } from "./describe.ts";
import { DockerSetting } from "./docker_setting.ts";
import { EncryptionFile } from "./encryption_memory.ts";
import { EncryptionProbe, inTime } from "./encryption_probe.ts";
import { IpsecCounters } from "./ipsec_counters.ts";
import { untilUnlocked } from "./locked.ts";
import { ManagerRole } from "./manager_role.ts";
import type { MetricsInput } from "./metrics.ts";
import { listenForScrapes } from "./metrics_listener.ts";
import { OwnAddresses } from "./own_addresses.ts";
import { ReconciledOverlay } from "./overlay_adapter.ts";
import { checkAsOrdered } from "./pair_checks.ts";
import { PathWatch } from "./path_watch.ts";
import { pathsOf } from "./paths.ts";
import { serveOnSocket } from "./socket.ts";
import { checkCredentials, protectDirectory, readCheckedRecord } from "./state_directory.ts";
import { settleStore } from "./store_exchange.ts";
import { ResolvConfWatch } from "./resolv_conf_watch.ts";
import { readResources, requireSpareDescriptors } from "./resources.ts";
import { AGENT_VERSION } from "./version.ts";

/**
 * How often to return freed memory to the kernel: a burst of requests leaves 100 MB. If there is nothing to
 * return, this takes 0.25 ms.
 */
const TRIM_MS = 5_000;
/** Default port of `--metrics`. */
const METRICS_PORT = 7444;

/** Options of {@linkcode runDaemon}. */
export interface DaemonOptions extends Directories {
  readonly logLevel: LogLevel;
  /** Where to serve metrics by plain HTTP. */
  readonly metrics?: string | undefined;
  /** Called once, when the kernel has the newest projection for the first time. */
  readonly onReady: () => void;
  /** Called when readiness depends on a person, who has to unlock this manager or others. */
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
      `Another agent runs here (process ${lock.holderPid ?? "unknown"}): ${paths.lock} is locked`,
    );
  }
  settleStore(options);
  const logger = createLogger({ level: options.logLevel });
  const stop = Promise.withResolvers<number>();
  const files = new LockableFiles(new StateFiles(options.stateDir), systemRandom);
  const record = readCheckedRecord(options, files);
  protectDirectory(options);
  logger.info("The agent starts", {
    version: AGENT_VERSION,
    node: record.nodeId,
    role: record.role,
  });
  if (await untilUnlocked(files, options, logger) === "stopped") return 0;
  checkCredentials(options, files, record);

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
    onAutolock: () => agent?.factsChanged(),
    onStranger: (address) => agent?.consider(address),
    stop: (code) => stop.resolve(code),
  });
  await manager.start();
  const host = await startHost(
    options,
    machine,
    files,
    logger,
    manager,
    (code) => stop.resolve(code),
  );
  agent = host.agent;
  const app = hostApp(host, manager, logger, metrics);
  const server = serveOnSocket(options, app);
  const endScrapes = scrapesAt && listenForScrapes(scrapesAt, app, logger);
  started.resolve({ host, app });
  host.agent.ready.then(options.onReady);

  const onSignal = () => stop.resolve(0);
  for (const signal of ["SIGTERM", "SIGINT"] as const) Deno.addSignalListener(signal, onSignal);
  const code = await stop.promise;
  logger.info("The agent stops; the kernel goes on forwarding", { code });
  for (const signal of ["SIGTERM", "SIGINT"] as const) Deno.removeSignalListener(signal, onSignal);
  // First, so that containers that are starting still get their answers.
  await host.docker.close();
  host.addressWatch.close();
  host.agent.close();
  endScrapes?.();
  await server.shutdown();
  await manager.close();
  await host.close();
  lock.lock.release();
  return code;
}

function openMachine(files: LockableFiles) {
  const watcher = new Watcher();
  const workloads = new MachineWorkloads(watcher);
  const host = new MachineHost(watcher, workloads);
  const addresses = new OwnAddresses({
    identity: new IdentityStore(files),
    missing: (ips) => missingAddresses(host, ips),
    interfaces: () => hostInterfaces(host),
  });
  return { watcher, workloads, host, addresses };
}

/** A running host agent. */
interface RunningHost {
  readonly agent: HostAgent;
  readonly docker: DockerSetting;
  readonly addressWatch: AddressWatch;
  /** Status with the present counters. */
  status(): Promise<HostStatus>;
  /** What metrics need beside the status. */
  measured(): Omit<MetricsInput, "status" | "api">;
  close(): Promise<void>;
}

async function startHost(
  options: DaemonOptions,
  { watcher, workloads, host, addresses }: ReturnType<typeof openMachine>,
  files: LockableFiles,
  logger: Logger,
  manager: ManagerRole,
  stop: (code: number) => void,
): Promise<RunningHost> {
  const ports = { clock: systemClock, random: systemRandom, logger };
  const runFiles = new RunDirectory(options.runDir);
  const boot = new BootId({ files: runFiles, kernel: bootId(), random: systemRandom });
  const bootKeys = new BootKeys({
    files: runFiles,
    boot,
    firstReportNumber: systemClock.nowMs(),
    ...ports,
  });
  // Both probes come before the first report, which includes their answers. The one of encryption is last: it goes on
  // in the background and then uses the agent, and nothing may wait in between.
  const gateway = await inTime(probeGateway(host), systemClock) ?? GATEWAY_UNTRIED;
  const encryption = await EncryptionProbe.start({
    probe: () => probeEncryption(host),
    memory: new EncryptionFile(files, { bootId: bootId(), agentVersion: AGENT_VERSION }),
    ...ports,
    onChange: () => agent.factsChanged(),
  });
  const nameServer = new NameServer({ resolver: hostResolver, ...ports });
  const names = new MachineNameService(watcher, nameServer);
  const overlay = new ReconciledOverlay(
    { host, ...ports, keys: bootKeys, names, nameServer },
    (status) => agent.overlayChanged(status),
  );
  const trimming = setInterval(returnFreeMemory, TRIM_MS);
  const description = new HostDescription({
    host,
    addresses: () => addresses.current,
    addressPool: () => agent.addressPool,
    encryption: () => encryption.answer,
    gateway: () => overlay.status.gateway ?? gateway,
    agentVersion: AGENT_VERSION,
  });
  const addressWatch = new AddressWatch({
    host,
    addresses,
    boot,
    manager,
    agent: () => agent,
    ...ports,
  });
  const ipsec = new IpsecCounters(host, systemClock);
  const checkPorts = {
    host,
    ...ports,
    refusedBefore: () => ipsec.summary(agent.projection())?.refused ?? null,
    refused: async () => {
      const { summary } = await ipsec.count(agent.projection());
      return summary?.refused ?? [];
    },
  };
  const paths = new PathWatch({
    host,
    ...ports,
    projection: () => agent.projection(),
    alarms: () => [overlay.stats.repairs, ipsec.guardDrops],
  });
  const resolvConf = new ResolvConfWatch(options.runDir, systemClock, logger);
  const agent: HostAgent = new HostAgent({
    files,
    attachmentsPath: pathsOf(options).attachments,
    requireResources: requireSpareDescriptors,
    workloads,
    overlay,
    boot,
    bootKeys,
    ownLeader: manager,
    ...ports,
    facts: () => ({ ...description.facts(), autolockRevision: files.revision || undefined }),
    addresses: addressWatch,
    check: (order, projection) => checkAsOrdered(checkPorts, order, projection),
    ipsec: () => ipsec.summary(agent.projection()),
    peerCounts: () => ipsec.peerCounts,
    pathRevision: () => paths.revision,
    onIdentity: (identity, trust) => manager.setIdentity(identity, trust),
    onAccepted: (incarnation) => manager.settle(incarnation),
    onManagers: () => manager.managersChanged(),
    onRemoved: () => {
      logger.error("This node was removed from the cluster: its networks are taken down");
      overlay.removeAll().then(() => bootKeys.remove()).then(() => stop(0), (error: unknown) => {
        logger.error("Not all networks could be removed", { reason: String(error) });
        stop(1);
      });
    },
  });
  const announcements = new Announcements({ addresses, agent, manager, ...ports });
  const resolvers = new DockerResolvers(watcher, nameServer);
  const docker = new DockerSetting({ agent, files, resolvers, logger });
  return {
    agent,
    docker,
    addressWatch,
    status: async () => {
      const { summary, peers } = await ipsec.count(agent.projection());
      return {
        ...agent.status(),
        ipsec: summary,
        manager: manager.status(),
        managerFault: manager.fault ?? undefined,
        docker: docker.status(),
        resources: readResources(options),
        counters: { reconciler: { ...overlay.stats }, ipsecPeers: peers },
      };
    },
    measured: () => ({
      machine: host,
      attachments: agent.attachments(),
      projection: agent.projection(),
      reconciler: overlay.stats,
      runDir: options.runDir,
    }),
    close: async () => {
      encryption.close();
      announcements.close();
      paths.close();
      resolvConf.close();
      await overlay.close();
      clearInterval(trimming);
      await watcher.close();
    },
  };
}

function hostApp(
  { agent, docker, addressWatch, status }: RunningHost,
  manager: ManagerRole,
  logger: Logger,
  metrics: () => Promise<string>,
): HostApp {
  return createHostApp({
    newId: () => agent.newId(),
    attach: (order) => agent.attach(order),
    openLease: (id) => agent.openLease(id),
    attachments: () => agent.attachments(),
    detach: (id) => agent.detach(id),
    plan: () => agent.plan(),
    status,
    projection: () => agent.projection(),
    follow: (address, options) => followAt(agent, manager, address, options).catch(refuseAddress),
    advertise: (choice) => addressWatch.advertise(choice).catch(refuseAddress),
    docker,
    forward: async (request) => {
      const answer = await agent.forward(request).catch((cause) => {
        // On the only manager, this is why no leader answers.
        if (manager.fault === null || !(cause instanceof HostError)) throw cause;
        throw new HostError(cause.code, `No leader answers. On this manager: ${manager.fault}`, {
          cause,
        });
      });
      const isChange = request.method !== "GET" && answer.ok;
      if (isChange && /\/v1\/networks(\/[^/]+)?$/.test(request.url)) await docker.networksChanged();
      return answer;
    },
  }, { logger, agentVersion: AGENT_VERSION, metrics });
}

async function followAt(
  agent: HostAgent,
  manager: ManagerRole,
  text: string,
  options: FollowOptions,
): ReturnType<HostAgent["follow"]> {
  const { address } = parseGivenAddress(text, DEFAULT_SETTINGS.controlPort);
  const found = await agent.follow(address, options);
  manager.running?.relocate(found.id, address);
  return found;
}

function refuseAddress(cause: unknown): never {
  if (!(cause instanceof AddressError)) throw cause;
  throw new HostError("invalid-value", cause.message, { cause });
}
