import { isNamedAddress, messageOf } from "../../base/mod.ts";
import type {
  BeginOptions,
  InitOptions,
  JoinOptions,
  Membership,
  Say,
} from "../../clients/cli/mod.ts";
import {
  forgetMembership,
  forgetNode,
  pathsOf,
  removeIfThere,
  StateFiles,
} from "../../host/files/mod.ts";
import {
  hardwareMarks,
  hasLeftGateway,
  readMachineClaims,
  requireRoom,
  withHost,
} from "../../host/machine/mod.ts";
import {
  holdsMembership,
  IdentityStore,
  joinCluster,
  JoinKey,
  keepProxy,
  readRemoval,
  recordedPlace,
  replaceProxy,
  untilAnswered,
  writeOnlyManager,
} from "../../host/mod.ts";
import {
  adoptStateDirectory,
  AgentStart,
  checkContainer,
  releaseStateDirectory,
} from "../../host/service/mod.ts";
import {
  checkPublicAddresses,
  chooseAddresses,
  HostDescription,
  managerAddressOf,
  MissingAddressError,
  noteOnChoice,
  publicAddressesOf,
  transportProbesOn,
} from "../../host/underlay/mod.ts";
import { UNTRIED } from "../../kernel/access/mod.ts";
import { probeEncryption } from "../../kernel/ipsec/mod.ts";
import { hostInterfaces, Reconciler, uplinkAddress } from "../../kernel/mod.ts";
import { AUTOLOCK_FILE } from "../../lib/autolock/mod.ts";
import { createKeyAndCsr } from "../../lib/ca/mod.ts";
import {
  createLogger,
  isRoot,
  lockFile,
  privilegeProblem,
  systemClock,
  systemRandom,
  Watcher,
} from "../../lib/sys/mod.ts";
import type { NodeFacts, NodePlace } from "../../model/mod.ts";
import { allowsRejoin, DEFAULT_SETTINGS, sameAddresses } from "../../protocol/mod.ts";
import { AGENT_VERSION } from "../version.ts";

/** A host cannot become a node, or cannot stop being one. */
export class LifecycleError extends Error {
  /** `LifecycleError`. */
  override name = "LifecycleError";
}

/** A new membership, before the agent runs. */
type Joined = Pick<Membership, "clusterId" | "nodeId" | "controlAddress">;

type Place = Pick<NodePlace, "site" | "publicAddresses">;

/** Founds a cluster with this host as its first manager. */
export function initCluster(options: InitOptions, say: Say): Promise<Membership> {
  return becomeMember(options, say, async (store, prepare) => {
    const facts = await describeHost(options, null, say);
    const place = await describePlace(options, facts, say);
    await prepare();
    say("Creating the cluster's certificate authority and this host's certificate");
    const { privateKey, csr } = createKeyAndCsr();
    // Loaded here because a host that joins does not need it.
    const { foundCluster } = await import("../../manager/cluster/mod.ts");
    // An earlier `agent init` may have left it, killed before this host counted as a member.
    removeIfThere(pathsOf(options).store);
    const pool = options.pool === undefined ? {} : { addressPool: options.pool };
    const { clusterId, nodeId, certificate, root } = await foundCluster({
      directory: pathsOf(options).store,
      clock: systemClock,
      random: systemRandom,
      csr,
      facts,
      place,
      settings: pool,
    });
    const about = {
      clusterId,
      nodeId,
      certificate,
      roots: [root],
      ...pool,
      ...recordedPlace(place),
    };
    await options.pinReleaseKeys?.();
    return writeOnlyManager(store, privateKey, facts, about);
  });
}

/** Makes this host a node of the cluster that a manager and a token name. */
export function joinExisting(options: JoinOptions, say: Say): Promise<Membership> {
  return becomeMember(options, say, async (store, prepare) => {
    const machine = readMachineClaims();
    // One key for all attempts: a leader may have taken this host in without answering.
    const key = new JoinKey(
      new StateFiles(options.stateDir),
      options.token,
      hardwareMarks(machine),
    );
    await using watcher = new Watcher();
    let place: Place | undefined;
    const patience = {
      waitMs: options.waitMs,
      isEndless: () => key.hasWaited,
      isTemporary: (error: unknown) => error instanceof MissingAddressError,
      clock: systemClock,
      onStep: say,
    };
    const record = await untilAnswered(patience, async (onStep) => {
      const { address, host } = await managerAddressOf(options);
      const facts = await describeHost(options, host, onStep);
      place ??= await describePlace(options, facts, onStep);
      return await joinCluster({
        address,
        name: isNamedAddress(options.address) ? options.address : undefined,
        token: options.token,
        labels: options.labels,
        key: key.key,
        facts,
        machine,
        beforeRequest: () => prepare().then(() => key.keep()),
        onWaiting: () => key.noteWaiting(),
        onAdmitted: options.pinReleaseKeys,
        hasMoved: () =>
          describeHost(options, host, () => {}).then(
            (now) => !sameAddresses(now, facts),
            () => false,
          ),
        place: { ...place, ...(options.newSite && { newSite: true }) },
        findUses: async (prefixes) => {
          const { findOwnUses } = await import("../../host/names/mod.ts");
          return await withHost((host) => findOwnUses(host, prefixes));
        },
        transportProbes: transportProbesOn(watcher),
        tryEncryption: () => withHost(probeEncryption),
        hasWayOut: (family) => withHost((host) => uplinkAddress(host, family) !== null),
        store,
        clock: systemClock,
        random: systemRandom,
        onStep,
        becomeManager: async (incarnation) => {
          const { createStore } = await import("../../manager/store/mod.ts");
          const directory = pathsOf(options).store;
          // An earlier join may have left it, killed before this host counted as a member.
          removeIfThere(directory);
          createStore({ directory, incarnation, random: systemRandom });
        },
      }).catch((error) => key.failWith(error));
    });
    key.remove();
    return record;
  });
}

/** Removes a gateway that an earlier membership has left. @returns whether there was one */
export async function removeLeftGateway(say: Say): Promise<boolean> {
  if (!isRoot() || !hasLeftGateway()) return false;
  say("Removing the gateway left over from a previous cluster");
  await clearKernel();
  return true;
}

/** Removes all that an agent has made in the kernel. The agent must not run. @throws {LifecycleError} */
export async function clearKernel(): Promise<void> {
  const logger = createLogger({ level: "error" });
  const [problem] = await withHost((host) =>
    new Reconciler({ host, clock: systemClock, logger, keys: null }).removeAll()
  );
  if (problem === undefined) return;
  throw new LifecycleError(`Not all networks could be removed from this host: ${problem.message}`);
}

/**
 * Makes this host a member, by `become`, and starts the agent. `become` calls `prepare` before it uses a token, and writes the
 * node's record last: from then on, a reboot is enough to finish.
 *
 * @throws {LifecycleError} when this host is already a member. Errors of `become` are passed on; then nothing
 * is left behind
 */
export async function becomeMember(
  options: BeginOptions,
  say: Say,
  become: (store: IdentityStore, prepare: () => Promise<void>) => Promise<Joined>,
): Promise<Membership> {
  checkContainer(options, (line) => say(`Warning: ${line}`));
  const problem = privilegeProblem();
  if (problem !== null) throw new LifecycleError(problem);
  Deno.mkdirSync(options.stateDir, { recursive: true, mode: 0o700 });
  // Otherwise the cluster would have a member that cannot keep its certificate, and the token would be used.
  requireRoom(options.stateDir);
  const answer = lockFile(pathsOf(options).lock);
  const files = new StateFiles(options.stateDir);
  const store = new IdentityStore(files);
  if (answer.kind === "held" || holdsMembership(options)) {
    if (answer.kind === "locked") answer.lock.release();
    throw new LifecycleError(
      `This host is already a member of a cluster (${options.stateDir}). ` +
        "Run `agent leave` first, or use a different --state-dir and --run-dir",
    );
  }
  // Load the agent while `become` waits for the other side. That saves half of its start time.
  const agent = agentStart(options);
  const isRejoining = allowsRejoin(readRemoval(files)?.cause);
  let joined: Joined;
  try {
    // A killed `agent leave` may have left it, and it would take the place of the new keys.
    files.remove(AUTOLOCK_FILE);
    adoptStateDirectory(options, (line) => say(`Warning: ${line}`));
    const proxySources = { environment: Deno.env, files, clock: systemClock, warn: say };
    if (isRejoining) replaceProxy(proxySources);
    else keepProxy(proxySources);
    await removeLeftGateway(say);
    joined = await become(store, () => agent.prepare(say));
  } catch (error) {
    if (isRejoining) forgetNode(options);
    else forgetMembership(options);
    await agent.dismiss().catch((failure) => say(messageOf(failure)));
    releaseStateDirectory(options);
    Deno.removeSync(pathsOf(options).lock);
    throw error;
  } finally {
    answer.lock.release();
  }
  return { ...joined, logPath: pathsOf(options).log, runs: await agent.begin(say) };
}

/** The start of this program's agent. */
export function agentStart(options: BeginOptions): AgentStart {
  return new AgentStart({
    ...options,
    lastingCommand: async (say) => (await import("./install.ts")).lastingCommand(say),
  });
}

/** Facts about this host before an agent runs on it. */
export function describeHost(
  options: BeginOptions,
  leader: string | null,
  say: Say,
): Promise<NodeFacts> {
  return withHost((host) => {
    const addresses = chooseAddresses(host, options, leader, DEFAULT_SETTINGS.controlPort);
    const note = options.advertise === undefined ? noteOnChoice(host, addresses) : null;
    if (note !== null) say(note);
    return new HostDescription({
      host,
      addresses: () => addresses,
      // The running agent reports the routes into the cluster's own pool.
      addressPool: () => DEFAULT_SETTINGS.addressPool,
      encryption: () => UNTRIED,
      gateway: () => UNTRIED,
      agentVersion: AGENT_VERSION,
    }).facts();
  });
}

/** The place that a person has given. @throws {AddressError} when a public address is not this host's */
export async function describePlace(
  { site, publicAddresses: given = [] }: BeginOptions,
  { controlAddress }: NodeFacts,
  say: Say,
): Promise<Place> {
  const named = site === undefined ? {} : { site };
  if (given.length === 0) return named;
  const publicAddresses = publicAddressesOf(given, controlAddress);
  const ports = {
    interfaces: await withHost(hostInterfaces),
    clock: systemClock,
    random: systemRandom,
  };
  await checkPublicAddresses(publicAddresses, { controlAddress, say, ...ports });
  return { ...named, publicAddresses };
}
