import {
  type Bytes,
  type Clock,
  decodeBase32,
  decodeBase64url,
  formatPrincipal,
  hostOf,
  IpAddress,
  type Logger,
  messageOf,
  newId,
  plainDuration,
  present,
  type Random,
} from "../../../base/mod.ts";
import { hashSecret } from "../../../lib/ca/mod.ts";
import type {
  Approval,
  CertificateRecord,
  JoinReply,
  JoinRequest,
  Node,
  Outcome,
  RejoinCheck,
  RejoinOutlook,
  RequestOrigin,
  Settings,
  Token,
  WaitingHost,
} from "../../../model/mod.ts";
import { fingerprintOf, Level, siteOf } from "../../../protocol/mod.ts";
import { type CommandValues, placeOf, refusalOfToken } from "../../state/mod.ts";
import { conflictingMembers, expectedSite } from "../ephemeral/conflicts.ts";
import type { EphemeralNodes } from "../ephemeral/ephemeral_nodes.ts";
import type { LeaderLog } from "../leader_log.ts";
import type { DialTrials } from "../managers/dial_trials.ts";
import { managerAddresses } from "../nodes/lookup.ts";
import { RejectedError } from "../rejected_error.ts";
import { approvedSite } from "./approved_site.ts";
import { type EspFinding, siteWarningsOf } from "./esp_at_join.ts";
import type { Issuer } from "./issuer.ts";
import { Placement } from "./placement.ts";
import { type Joiner, PROBE_BYTES } from "./site_probe.ts";
import { enrolledSite, labelsAtJoin, requireTokenSite } from "./token_grants.ts";
import type { TransportTests } from "./transport_tests.ts";
import { type Applicant, WaitingList } from "./waiting_list.ts";
import type { Witnesses } from "./witnesses.ts";

const MAX_CLOCK_SKEW_MS = 5 * 60_000;
/** Maximum length of a request that the leader keeps in memory for a stranger. */
const MAX_WAITING_REQUEST = 16 * 1024;

/** What the leader has found out about a request. */
interface Admitted extends Pick<Token, "role" | "secretHash">, EspFinding {
  readonly publicKey: ReturnType<Issuer["readRequest"]>["publicKey"];
  readonly labelled: ReturnType<typeof labelsAtJoin>;
  readonly site: string;
  readonly peerAddress: string;
  readonly replaced: Node | undefined;
}

/** Takes in new members. */
export class MemberAdmission {
  readonly #log: LeaderLog;
  readonly #issuer: Issuer;
  readonly #placement: Placement;
  readonly #waiting: WaitingList;
  readonly #trials: DialTrials;
  readonly #ephemeral: EphemeralNodes;
  readonly #isDead: (node: Node) => boolean;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;

  constructor(
    log: LeaderLog,
    issuer: Issuer,
    witnesses: Witnesses,
    ports: {
      readonly clock: Clock;
      readonly random: Random;
      readonly logger: Logger;
      readonly trials: DialTrials;
      readonly transports: TransportTests;
      readonly ephemeral: EphemeralNodes;
      readonly isDead: (node: Node) => boolean;
    },
  ) {
    this.#log = log;
    this.#issuer = issuer;
    this.#placement = new Placement({ ...ports, state: () => log.state, witnesses });
    this.#waiting = new WaitingList(ports.clock);
    this.#trials = ports.trials;
    this.#ephemeral = ports.ephemeral;
    this.#isDead = ports.isDead;
    this.#clock = ports.clock;
    this.#random = ports.random;
    this.#logger = ports.logger;
  }

  /**
   * Signs the certificate, commits the command that records it, and only then returns it. So every
   * certificate that leaves this process is recorded.
   *
   * @param self the leader's node
   * @throws {RejectedError | UnavailableError} when the joiner is not admitted
   */
  async join(request: JoinRequest, peerAddress: string, self: Node): Promise<JoinReply> {
    const { state } = this.#log;
    const secretHash = hashSecret(decodeSecret(request.secret));
    const token = this.#findToken(secretHash);
    const { role } = token;
    const labelled = labelsAtJoin(token, request);
    const replaced = state.nodes.get(token.replacesNode ?? "");
    this.#checkClock(request.nowMs);
    const { publicKey, spkiHash } = this.#issuer.readRequest(request.csr);
    // It has lost the answer or was approved, and keeps its place.
    const known = state.nodeBySpki(spkiHash);
    const recorded = known?.certificates.find((one) => one.spkiHash === spkiHash);
    if (known?.tokenId === token.id && recorded !== undefined) {
      return this.#reply(await this.#validCertificate(known, recorded, publicKey), siteOf(known));
    }
    const refusal = refusalOfToken(token, this.#log.now(), state.rootHistory);
    if (refusal !== null) throw new RejectedError(refusal);
    const granted = replaced === undefined ? token : { site: siteOf(replaced) };
    requireTokenSite(granted, request);
    const given = granted.site ??
      (token.isSpoke
        ? enrolledSite(request, spkiHash, (name) => state.sites.has(name))
        : undefined);
    const joiner = joinerOf(request, peerAddress, state.settings);
    if (token.needsApproval) {
      const { facts: { hostname } } = request;
      const site = present(given, "The site of a token with approval");
      const fingerprint = fingerprintOf(spkiHash);
      throw this.#letWait({ fingerprint, site, hostname, tokenId: token.id, request, peerAddress });
    }
    const admit = (site: string, finding?: EspFinding) =>
      this.#admit(request, {
        secretHash,
        role,
        labelled,
        publicKey,
        site,
        peerAddress,
        replaced,
        ...finding,
      });
    // The state names the member that has this key.
    if (known !== undefined) return await admit(siteOf(known));
    if (token.replacesNode !== undefined) this.#requireDead(replaced);
    const tryFirst = (site: string, finding?: EspFinding) =>
      this.#trials.join(request, site, () => admit(site, finding));
    // Checked before the probe too, because a waiting host retries every second.
    const displaced = this.#ephemeral.displacedBy(
      token,
      request,
      given ?? expectedSite(request, joiner.peerHost, self),
    );
    // The host's predecessor may be the only member of its site, and cannot answer for it.
    const predecessor = displaced.find((node) => siteOf(node) === request.site);
    // The site of a token is no typo of the host, so the first host founds it.
    return await this.#placement.place(
      given === undefined
        ? { ...request, ...(predecessor && { newSite: false }) }
        : { ...request, site: given, newSite: !state.siteMembers.has(given) },
      joiner,
      self,
      role === "manager" ? tryFirst : admit,
      replaced ?? predecessor,
    );
  }

  /**
   * Makes the checks of {@linkcode MemberAdmission.join} that need no probe. An unlisted host must take its networks down before
   * it joins, so it has to learn of a refusal while they still work.
   *
   * @throws {RejectedError | UnavailableError} when the host would be refused, or would have to wait for a removal
   */
  checkRejoin(request: RejoinCheck, peerAddress: string, self: Node): RejoinOutlook {
    const { state } = this.#log;
    const token = this.#findToken(hashSecret(decodeSecret(request.secret)));
    const { needsApproval = false, generation = 0, replacesNode } = token;
    // A restore deletes all other tokens. This one is in images, so its use shows no operator's consent.
    if (needsApproval && generation !== state.generation) {
      throw new RejectedError({
        code: "token-dead",
        message: "The token was created before the restore. " +
          "Create a new one with `agent token create` on a manager",
      });
    }
    const refusal = refusalOfToken(token, this.#log.now(), state.rootHistory);
    if (refusal !== null) throw new RejectedError(refusal);
    labelsAtJoin(token, request);
    this.#checkClock(request.nowMs);
    const replaced = state.nodes.get(replacesNode ?? "");
    if (replacesNode !== undefined) this.#requireDead(replaced);
    const granted = replaced === undefined ? token.site : siteOf(replaced);
    if (granted !== undefined && request.site !== undefined) {
      requireTokenSite({ site: granted }, request);
    }
    // An enrolled host gets a spoke of its own, and a free name.
    const isEnrolled = needsApproval || (token.isSpoke === true && granted === undefined);
    if (!isEnrolled) {
      const site = granted ?? expectedSite(request, hostOf(peerAddress), self);
      const displaced = this.#ephemeral.displacedBy(token, request, site);
      const holder = conflictingMembers(state, request, site)
        .find((node) => node !== replaced && !displaced.includes(node));
      if (holder !== undefined) throw conflictWith(holder);
    }
    return { v: 1, needsApproval };
  }

  /** The hosts that wait for an approval. */
  waiting(): readonly WaitingHost[] {
    const { tokens, rootHistory, now } = this.#log.state;
    return this.#waiting.list((id) => {
      const token = tokens.get(id);
      return token !== undefined && refusalOfToken(token, now, rootHistory) === null;
    });
  }

  /**
   * Makes a waiting host a member. The host gets its certificate with its next request.
   *
   * @throws {RejectedError | UnavailableError} when it does not wait, or cannot be in that site
   */
  async approve(origin: RequestOrigin, approval: Approval, self: Node): Promise<Outcome> {
    const { state } = this.#log;
    const answered = state.answered({ ...origin, principal: formatPrincipal(origin.principal) });
    if (answered !== null) return answered.outcome;
    const { fingerprint, hostname } = approval;
    const applicant = this.#waiting.get(fingerprint);
    const token = state.tokens.get(applicant?.tokenId ?? "");
    if (applicant === undefined || token === undefined) {
      const message =
        `No host with the fingerprint ${fingerprint} is waiting for approval. See \`agent site ls --new\``;
      throw new RejectedError({ code: "not-found", message });
    }
    const { request, peerAddress } = applicant;
    // Do not await between this check and `place`, which admits only one first host per site.
    const { site, newSite, hasHosts } = approvedSite(state, origin.principal, approval, {
      token,
      applicant,
    });
    const admit = async (_site?: string, finding?: EspFinding): Promise<Outcome> => {
      const [id, role, { facts, machine = {} }] = [newId(this.#random), token.role, request];
      const { publicKey } = this.#issuer.readRequest(request.csr);
      const certificate = await this.#issuer.issueNode(this.#log.state, { id, role, publicKey });
      const labelled = labelsAtJoin({ role, labels: { ...token.labels, ...approval.labels } }, {
        labels: { ...request.labels, ...approval.labels },
      });
      const place = placeOf({ site, publicAddresses: request.publicAddresses });
      const body = {
        secretHash: token.secretHash,
        node: { id, role, ...labelled, ...place, facts, certificate },
        ...finding,
        approval: { newSite, machine, ...(hostname !== undefined && { hostname }) },
      };
      const outcome = await this.#log.write({ ...origin, command: { kind: "node.join", body } });
      if (!outcome.ok) return outcome;
      this.#waiting.remove(fingerprint);
      this.#logger.info("A node was approved", { node: id, fingerprint, site, peer: peerAddress });
      return outcome;
    };
    // The state refuses these, with a better reason than a probe would give.
    if (hasHosts && (newSite || !state.sites.get(site)?.isSpoke)) return await admit();
    const joiner = joinerOf(request, peerAddress, state.settings);
    return await this.#placement.place(
      { ...request, site, newSite: !hasHosts },
      joiner,
      self,
      admit,
    );
  }

  /** An approved host may stay switched off until its certificate has expired or its root is gone. It then gets a new one. */
  async #validCertificate(
    { id, role, certificates }: Node,
    recorded: CertificateRecord,
    publicKey: Admitted["publicKey"],
  ): Promise<CommandValues["node.certify"]> {
    const { state } = this.#log;
    const isExpired = recorded.notAfterMs <= this.#clock.nowMs();
    const hasOlderRoot = (recorded.rootNumber ?? 0) < state.rootHistory.rootNumber;
    // A replayed request must not revive a key that the host has replaced.
    if (recorded !== certificates[0] || !(isExpired || hasOlderRoot)) {
      return { id, certificate: recorded.certificate };
    }
    if (!hasOlderRoot && state.level < Level.unattended) {
      throw new RejectedError({
        code: "node-exists",
        message: "This host's certificate expired before it finished joining. " +
          `Upgrade all managers to 0.7.0, or run \`agent node rm ${id}\` and join again`,
        details: { node: id },
      });
    }
    const certificate = await this.#issuer.issueNode(state, { id, role, publicKey });
    return await this.#log.commit({ kind: "anonymous" }, {
      kind: "node.certify",
      body: { id, certificate },
    });
  }

  #letWait(applicant: Applicant): RejectedError {
    if (JSON.stringify(applicant.request).length > MAX_WAITING_REQUEST) {
      const message = "The join request is too large to queue for approval. Join with fewer labels";
      return new RejectedError({ code: "invalid-value", message });
    }
    const { isListed, askAgainMs } = this.#waiting.ask(applicant);
    return new RejectedError({
      code: "approval-needed",
      message: isListed
        ? `This host is waiting for an operator to run: agent site approve ${applicant.fingerprint}`
        : "Too many hosts are waiting for approval. " +
          "This host will be listed once others are approved or stop waiting",
      details: { askAgainMs },
    });
  }

  async #admit(
    { facts, publicAddresses }: JoinRequest,
    { secretHash, role, labelled, publicKey, site, peerAddress, replaced, blockedEsp }: Admitted,
  ): Promise<JoinReply> {
    const id = newId(this.#random);
    const certificate = await this.#issuer.issueNode(this.#log.state, { id, role, publicKey });
    const place = placeOf({ site, publicAddresses });
    // It may have come back during the probe.
    if (replaced !== undefined) this.#requireDead(replaced);
    const displaces = this.#ephemeral.displacedBy(
      this.#findToken(secretHash),
      { facts, ...place },
      site,
    ).map((node) => node.id);
    const joined = await this.#log.commit({ kind: "anonymous" }, {
      kind: "node.join",
      body: {
        secretHash,
        node: { id, role, ...labelled, ...place, facts, certificate },
        ...(displaces.length > 0 && { displaces }),
        ...(blockedEsp && { blockedEsp }),
      },
    });
    this.#logger.info("A node has joined", {
      node: joined.id,
      hostname: facts.hostname,
      role,
      site,
      peer: peerAddress,
      ...(replaced !== undefined && { replaces: replaced.id }),
      ...(displaces.length > 0 && { replaces: displaces.join() }),
    });
    return this.#reply(joined, site);
  }

  #reply(joined: CommandValues["node.join"], site: string): JoinReply {
    const { state } = this.#log;
    const node = state.nodes.get(joined.id);
    const siteWarnings = node === undefined ? [] : siteWarningsOf(state, node);
    return {
      v: 1,
      nodeId: joined.id,
      clusterId: state.clusterId,
      certificate: joined.certificate,
      roots: state.authority.roots,
      managers: managerAddresses(state),
      incarnation: state.incarnation,
      stateTimeMs: this.#log.stateTimeMs(),
      ...placeOf({ site }),
      ...(state.networks.size > 0 && { subnets: state.mergedSubnets() }),
      ...(state.sites.get(site)?.confirmation === "wanted" && { isUnconfirmedHub: true }),
      ...(siteWarnings.length > 0 && { siteWarnings }),
    };
  }

  /** `apply` checks the token again. This early check saves a signature and a probe for a wrong guess. */
  #findToken(secretHash: string): Token {
    const token = this.#log.state.tokenBySecret(secretHash);
    if (token !== undefined) return token;
    throw new RejectedError({
      code: "token-unknown",
      message: "No such join token: it was deleted or never existed. " +
        "Create a new one with `agent token create` on a manager",
    });
  }

  #requireDead(replaced: Node | undefined): void {
    if (replaced === undefined) {
      throw new RejectedError({
        code: "not-found",
        message: "The token replaces a node that is no longer a member. " +
          "Create a new one with `agent token create` on a manager",
      });
    }
    if (this.#isDead(replaced)) return;
    throw new RejectedError({
      code: "node-exists",
      message: `The token replaces ${replaced.facts.hostname}, which may still be alive. ` +
        "Switch that host off, and join again in two minutes",
      details: { node: replaced.id },
    });
  }

  /** Certificates are backdated by an hour: hosts whose clocks differ by more would refuse each other. */
  #checkClock(theirsMs: number): void {
    const aheadMs = theirsMs - this.#clock.nowMs();
    if (Math.abs(aheadMs) <= MAX_CLOCK_SKEW_MS) return;
    throw new RejectedError({
      code: "clock-skewed",
      message: `The joining host's clock is ${plainDuration(Math.abs(aheadMs))} ` +
        `${aheadMs > 0 ? "ahead of" : "behind"} this manager's. ` +
        "Correct whichever clock is wrong, then join again",
    });
  }
}

/** The advice has the ID, because a repeated removal by name would hit the unlisted host itself. */
function conflictWith({ id, facts: { hostname } }: Node): RejectedError {
  return new RejectedError({
    code: "node-exists",
    message: `The member ${hostname} has this host's name or address. If that node is ` +
      `gone, run \`agent node rm ${id}\` on a manager, and join again`,
    details: { node: id },
  });
}

function joinerOf({ probe, facts }: JoinRequest, peerAddress: string, settings: Settings): Joiner {
  return {
    payload: decodeProbe(probe),
    vtep: parseAddress(facts.vtepAddress),
    control: parseAddress(hostOf(facts.controlAddress)),
    peerHost: hostOf(peerAddress),
    port: settings.plainVxlanPort,
  };
}

function decodeProbe(text: string): Bytes {
  let probe: Bytes;
  try {
    probe = decodeBase64url(text);
  } catch (cause) {
    throw refuseValue("/probe", cause);
  }
  if (probe.length === PROBE_BYTES) return probe;
  throw refuseValue("/probe", new RangeError(`The probe has ${probe.length} bytes, not 16`));
}

function decodeSecret(text: string): Uint8Array {
  try {
    return decodeBase32(text);
  } catch (cause) {
    throw refuseValue("/secret", cause);
  }
}

function parseAddress(text: string): IpAddress {
  try {
    return IpAddress.parse(text);
  } catch (cause) {
    throw refuseValue("/facts", cause);
  }
}

function refuseValue(field: string, cause: unknown): RejectedError {
  const message = messageOf(cause);
  return new RejectedError({ code: "invalid-value", message, field });
}
