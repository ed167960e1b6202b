import {
  type Bytes,
  type Clock,
  decodeBase64url,
  encodeBase32,
  encodeBase64url,
  encodeUtf8,
  type Id,
  type IpFamily,
  isObject,
  parseNamedAddress,
  pause,
  type Random,
} from "../../base/mod.ts";
import {
  createKeyAndCsr,
  parseToken,
  type PeerIdentity,
  PeerRejectedError,
  type ShownRoots,
  TokenRejectedError,
  type Trust,
  verifyPeer,
} from "../../lib/ca/mod.ts";
import type { TransportProbes } from "../../lib/probe/mod.ts";
import { Dialer, type DialResponse, TlsDialError } from "../../lib/tls/mod.ts";
import type { JoinReply, JoinRequest, Labels, MachineClaims, NodeFacts } from "../../model/mod.ts";
import {
  DEFAULT_SETTINGS,
  formatEspMove,
  hubWarning,
  INGRESS_ACROSS_SITES,
  Level,
  siteOf,
} from "../../protocol/mod.ts";
import {
  fetchRoots,
  followPin,
  followRedirects,
  JoinError,
  ManagerRoutes,
  NodeError,
} from "../../protocol/trust/mod.ts";
import { type IdentityStore, type NodeRecord, recordedPlace } from "./identity.ts";
import { type ApprovalHooks, untilApproved } from "./join_approval.ts";
import {
  type AskedPlace,
  missedFamilyIn,
  missedProbeIn,
  notesOnOwnSite,
  publicSiteWarnings,
  requireLevelFor,
  requireOwnSite,
  tokenSiteIn,
} from "./join_place.ts";
import { type FindUses, subnetWarnings } from "./join_subnets.ts";
import { answerEsp, faultOfFarPath, siteOfferIn } from "./join_transports.ts";
import { postWithTrial } from "./join_trial.ts";
import { ProbeResponder } from "./probe_responder.ts";

const TIMEOUT_MS = 10_000;
/** Maximum number of lost answers: a person is waiting. */
const MAX_TRIES = 2;
/** How long to wait before asking again while the managers elect a leader. */
const ELECTION_PAUSE_MS = 200;
/** Statuses of a manager that does not lead, is busy, or has lost its quorum. */
const LATER: readonly number[] = [421, 429, 503];

/** What a host needs to join. */
export interface JoinClusterOptions extends ApprovalHooks {
  /** A manager, `192.0.2.1:7443`. */
  readonly address: string;
  /** The name from which that address was found; absent: a person has given the address. */
  readonly name?: string | undefined;
  /** `AGTKN-1-…`. */
  readonly token: string;
  /** Facts about the host. */
  readonly facts: NodeFacts;
  /** For the person who approves the host. */
  readonly machine?: MachineClaims;
  /** Labels for the node; absent: none. */
  readonly labels?: Labels;
  /** Absent: the leader's site if its probe arrives, and otherwise a new one. */
  readonly place?: AskedPlace;
  /** Tries this host's IPsec: `ok`, or why not. Only a host that may get a different site than the leader's does that. */
  readonly tryEncryption: () => Promise<string>;
  /** Tests ESP with the site; absent: the host joins untested. */
  readonly transportProbes?: TransportProbes;
  /** Whether this host has a default route in a family; absent: it has. */
  readonly hasWayOut?: (family: IpFamily) => Promise<boolean>;
  /** Absent: the join does not warn about addresses in the cluster's subnets. */
  readonly findUses?: FindUses;
  /** The node's key; absent: a new one. With the key of an earlier attempt, the host gets that attempt's answer. */
  readonly key?: ReturnType<typeof createKeyAndCsr>;
  /** Where the membership is kept. */
  readonly store: IdentityStore;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
  /** Called before each step, with a description for a person. */
  readonly onStep: (step: string) => void;
  /** Called once the manager's root matches the token, before the token is used. */
  readonly beforeRequest?: () => Promise<void>;
  /** Called once the certificate is verified, before the membership is written. */
  readonly onAdmitted?: (() => Promise<void> | void) | undefined;
  /**
   * Called if the host joins as a manager: creates the files that only a manager has, for this incarnation.
   * It runs before the membership is on disk, because from then on the host counts as a manager.
   */
  readonly becomeManager: (incarnation: Id) => Promise<void>;
}

/**
 * Makes this host a member of a cluster. The membership is on disk when this resolves.
 *
 * 1. Fetch the root certificate from a server that is not verified yet.
 * 2. Compare it with the token's pin.
 * 3. Send the token's secret and a CSR, over TLS that this root verifies, and only to a manager.
 * 4. If the token needs an approval, ask again until a person has given it.
 * 5. If the leader's probe does not arrive, or its site has a family that this host lacks, ask again for a site of this host's own.
 * 6. Do the same if ESP is blocked and the leader offers that, provided that UDP reaches a relay.
 *
 * @throws {JoinError} with the reason in one sentence; nothing is left behind
 */
export async function joinCluster(options: JoinClusterOptions): Promise<NodeRecord> {
  const token = parseTokenText(options.token);
  options.onStep(`Fetching the cluster's root certificate from ${options.address}`);
  const { shown, probePort, level } = await fetchRoots(options);
  options.onStep("Checking it against the pin in the token");
  const trust = followPin(shown, token.pin, options);
  const { labels = {}, place = {} } = options;
  requireLevelFor(place, level);
  const hasLabels = Object.keys(labels).length > 0;
  if (hasLabels && level < Level.faults) {
    throw new JoinError(
      "refused",
      `Joining with a label requires format level ${Level.faults}, but the cluster is at ` +
        `level ${level}. Upgrade its managers, or join without --label and run ` +
        "`agent node update` on a manager",
    );
  }
  await options.beforeRequest?.();
  options.onStep("Requesting a certificate");
  const { privateKey, csr } = options.key ?? createKeyAndCsr();
  const probe = options.random.bytes(16);
  const basics: JoinRequest = {
    v: 1,
    secret: encodeBase32(token.secret),
    csr: encodeBase64url(csr),
    facts: place.site === undefined ? options.facts : await triedFacts(options),
    ...place,
    ...(hasLabels && { labels }),
    ...(options.machine && level >= Level.fleets && { machine: options.machine }),
    probe: encodeBase64url(probe),
    nowMs: options.clock.nowMs(),
  };
  const responder = await ProbeResponder.start(options.facts, probePort, probe);
  const probes = level >= Level.tenants ? options.transportProbes : undefined;
  const stopEsp = answerEsp(probes, options.facts, probe);
  const request: JoinRequest = { ...basics, ...(stopEsp && { esp: "untested" }) };
  const routes = new ManagerRoutes(() => []);
  const routeOf = (address: string) => routes.routeOf(address);
  const dialer = new Dialer({ identity: null, trust, clock: options.clock, routeOf });
  const post = (sent: JoinRequest) => postJoin({ dialer, routes }, sent, options, shown);
  const ask = (sent: JoinRequest) =>
    untilApproved(
      () => postWithTrial({ ...sent, nowMs: options.clock.nowMs() }, post, { ...options, dialer }),
      { ...options, csr },
    );
  try {
    const answer = await ask(request);
    const site = place.site === undefined ? tokenSiteIn(answer.json()) : null;
    if (site !== null) {
      const facts = await triedFacts(options);
      // An operator may rename the site while this host waits.
      for (let asked = site;;) {
        options.onStep(`The token is for the site ${asked}`);
        const placed = await ask({ ...request, facts, site: asked });
        const renamed = tokenSiteIn(placed.json()) ?? asked;
        if (renamed === asked) return await keep(parseReply(placed), privateKey, options);
        asked = renamed;
      }
    }
    const offer = siteOfferIn(answer.json());
    if (offer !== null) {
      const facts = await triedFacts(options);
      let fault = await faultOfFarPath(probes, offer, { facts, payload: probe });
      if (fault === null) {
        const apart = await ask({ ...request, facts, newSite: true });
        if (apart.status === 200) {
          const reply = parseReply(apart);
          const record = await keep(reply, privateKey, options);
          options.onStep(
            formatEspMove({ id: reply.nodeId, facts, site: offer.site }, siteOf(reply)),
          );
          if (offer.hasIngressPorts) options.onStep(INGRESS_ACROSS_SITES);
          return record;
        }
        fault = detailOf(apart);
      }
      options.onStep(`ESP is blocked, and this host cannot have a site of its own: ${fault}`);
      const shared = await ask({ ...request, facts, esp: "blocked" });
      return await keep(parseReply(shared), privateKey, options);
    }
    const canChoose = async (family: IpFamily) => await options.hasWayOut?.(family) ?? true;
    const missed = place.site === undefined
      ? missedProbeIn(answer.json()) ?? await missedFamilyIn(answer.json(), canChoose)
      : null;
    if (missed === null) {
      const reply = parseReply(answer);
      const isGuessed = level < Level.tenants && place.site === undefined;
      const guess = isGuessed && { siteWarnings: publicSiteWarnings(reply, options.facts) };
      return await keep({ ...guess, ...reply }, privateKey, options);
    }
    const facts = await triedFacts(options);
    requireOwnSite(missed, level, facts.encryption);
    const apart = { ...request, facts, newSite: true };
    const reply = parseReply(await ask(apart));
    const record = await keep(reply, privateKey, options);
    for (const note of notesOnOwnSite(missed, siteOf(reply), facts.hostname)) options.onStep(note);
    return record;
  } finally {
    responder.close();
    stopEsp?.();
    dialer.closeAll();
  }
}

async function triedFacts({ facts, tryEncryption }: JoinClusterOptions): Promise<NodeFacts> {
  return { ...facts, encryption: await tryEncryption() };
}

/** @throws {JoinError} `bad-token` */
export function parseTokenText(text: string): { pin: Uint8Array; secret: Uint8Array } {
  try {
    const { rootSpkiPin, secret } = parseToken(text);
    return { pin: rootSpkiPin, secret };
  } catch (error) {
    if (!(error instanceof TokenRejectedError)) throw error;
    throw new JoinError("bad-token", error.message, { cause: error });
  }
}

/** The roots to which a token's pin leads at this manager. @throws {JoinError} */
export async function fetchTokenTrust(
  options: Pick<JoinClusterOptions, "address" | "token" | "clock">,
): Promise<Trust> {
  return followPin((await fetchRoots(options)).shown, parseTokenText(options.token).pin, options);
}

/** Asks again if an answer was lost: the same token and key get the same answer. */
async function postJoin(
  { dialer, routes }: { readonly dialer: Dialer; readonly routes: ManagerRoutes },
  request: JoinRequest,
  { address: firstAddress, clock }: JoinClusterOptions,
  { roots }: ShownRoots,
): Promise<DialResponse> {
  let triesLeft = MAX_TRIES;
  const endMs = clock.monotonicMs() + TIMEOUT_MS;
  const ask = async (address: string, redirects: number): Promise<DialResponse> => {
    for (;;) {
      const answer = await postOnce(dialer, request, address);
      // In the first seconds of a root rotation, managers still show certificates of the old root.
      const isEarly = answer instanceof TlsDialError
        ? roots.length > 1 && answer.code === "peer-rejected"
        : answer.status === 503;
      if (isEarly && clock.monotonicMs() < endMs) await pause(clock, ELECTION_PAUSE_MS);
      else if (!(answer instanceof TlsDialError)) return answer;
      else if (--triesLeft === 0 || !isLost(answer)) {
        throw redirects === 0 ? dialFailure(answer) : leaderFailure(firstAddress, answer);
      }
    }
  };
  const answer = await followRedirects(firstAddress, {
    ask,
    redirectIn: (one) => routes.redirectIn(one),
  });
  const leader = routes.redirectIn(answer);
  if (leader === null) return answer;
  throw new JoinError("no-answer", `The cluster has no leader (last known: ${leader}). Try again`);
}

async function postOnce(
  dialer: Dialer,
  request: JoinRequest,
  address: string,
): Promise<DialResponse | TlsDialError> {
  try {
    return await dialer.request({
      address,
      method: "POST",
      path: "/v1/join",
      headers: { "content-type": "application/json" },
      body: encodeUtf8(JSON.stringify(request)),
      timeoutMs: TIMEOUT_MS,
    });
  } catch (error) {
    if (error instanceof TlsDialError) return error;
    throw error;
  }
}

function isLost({ code }: TlsDialError): boolean {
  return code === "closed" || code === "timeout";
}

function dialFailure(error: TlsDialError): JoinError {
  const { address, cause } = error;
  if (error.code === "not-a-manager") {
    return new JoinError(
      "not-a-manager",
      `${address} presented a worker's certificate. Use a manager's address to join. ` +
        "Nothing secret was sent",
      { cause: error },
    );
  }
  if (error.code === "clock") return clockFailure(address, cause);
  if (error.code === "peer-rejected") {
    return new JoinError(
      "not-verified",
      `${address} cannot prove that it is a manager of this cluster: ${error.message}. ` +
        "Nothing secret was sent",
      { cause: error },
    );
  }
  return new JoinError("no-answer", error.message, { cause: error });
}

/** The manager that was given answers, but it does not lead. */
function leaderFailure(firstAddress: string, error: TlsDialError): JoinError {
  const failure = dialFailure(error);
  if (failure.code !== "no-answer") return failure;
  return new JoinError(
    "no-answer",
    `${firstAddress} redirected to a leader that this host cannot reach. ` +
      `${error.message}. If that manager is in a different site, it needs a public address: ` +
      "`agent node update NODE --public ADDRESS`",
    { cause: error },
  );
}

function clockFailure(address: string, cause: unknown): JoinError {
  const reason = cause instanceof PeerRejectedError ? `: ${cause.message}` : "";
  return new JoinError(
    "clock",
    `Cannot trust ${address}${reason}. Compare the clocks on both hosts (\`date\`), ` +
      "correct whichever is wrong, then join again",
    { cause },
  );
}

function parseReply(answer: DialResponse): JoinReply {
  const body = answer.json();
  if (answer.status === 200 && isJoinReply(body)) return body;
  throw refusalIn(answer);
}

/** The error for an answer that does not admit this host. */
export function refusalIn(answer: DialResponse): JoinError {
  const detail = detailOf(answer);
  return LATER.includes(answer.status)
    ? new JoinError("no-answer", `The cluster cannot accept this host right now: ${detail}`)
    : new JoinError("refused", `The cluster rejected this host: ${detail}`);
}

function detailOf(answer: DialResponse): string {
  const body = answer.json();
  return isObject(body) && "detail" in body ? String(body.detail) : `it answered ${answer.status}`;
}

function isJoinReply(value: unknown): value is JoinReply {
  if (value === null || typeof value !== "object") return false;
  const reply = value as Partial<Record<keyof JoinReply, unknown>>;
  return reply.v === 1 && typeof reply.nodeId === "string" && typeof reply.clusterId === "string" &&
    typeof reply.certificate === "string" && Array.isArray(reply.roots) &&
    Array.isArray(reply.managers) && typeof reply.incarnation === "string";
}

async function keep(
  reply: JoinReply,
  privateKeyPem: string,
  options: JoinClusterOptions,
): Promise<NodeRecord> {
  const { store, facts } = options;
  const roots = reply.roots.map((root) => decodeBase64url(root));
  const certificate = decodeBase64url(reply.certificate);
  const trust = { clusterId: reply.clusterId, roots };
  const { id, role } = verifyOwn(certificate, trust, options);
  if (id !== reply.nodeId) {
    throw new JoinError(
      "not-verified",
      "The certificate in the response belongs to a different node",
    );
  }
  const givenAddress =
    parseNamedAddress(options.name ?? options.address, DEFAULT_SETTINGS.controlPort).address;
  const record: NodeRecord = {
    v: 1,
    clusterId: reply.clusterId,
    nodeId: reply.nodeId,
    role: role === "manager" ? "manager" : "worker",
    controlAddress: facts.controlAddress,
    vtepAddress: facts.vtepAddress,
    managers: reply.managers,
    ...(!reply.managers.some(({ address }) => address === givenAddress) && { givenAddress }),
    joinLabels: options.labels ?? {},
    ...recordedPlace({ ...options.place, site: reply.site }),
  };
  try {
    store.writeTls(privateKeyPem, certificate, roots);
  } catch (error) {
    if (!(error instanceof NodeError)) throw error;
    throw new JoinError("not-verified", error.message, { cause: error });
  }
  if (record.role === "manager") await options.becomeManager(reply.incarnation);
  // The agent starts once the record exists, and may then cut off the login that shows these warnings.
  const warnings = options.findUses ? await subnetWarnings(reply, options.findUses) : [];
  for (const warning of warnings) options.onStep(warning);
  await options.onAdmitted?.();
  store.writeRecord(record);
  if (reply.isUnconfirmedHub === true) options.onStep(hubWarning(siteOf(reply)));
  for (const warning of reply.siteWarnings ?? []) options.onStep(`Warning: ${warning}`);
  return record;
}

function verifyOwn(certificate: Bytes, trust: Trust, options: JoinClusterOptions): PeerIdentity {
  try {
    return verifyPeer(certificate, trust, options.clock.nowMs());
  } catch (error) {
    if (!(error instanceof PeerRejectedError)) throw error;
    if (error.code === "expired" || error.code === "not-yet-valid") {
      throw clockFailure(options.address, error);
    }
    throw new JoinError(
      "not-verified",
      `The certificate in the response is not valid: ${error.message}`,
      {
        cause: error,
      },
    );
  }
}
