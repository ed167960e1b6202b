import {
  type Bytes,
  type Clock,
  decodeBase32,
  decodeBase64url,
  hostOf,
  IpAddress,
  type Logger,
  messageOf,
  newId,
  plainDuration,
  type Random,
} from "../../../base/mod.ts";
import { hashSecret } from "../../../lib/ca/mod.ts";
import type { JoinReply, JoinRequest, Node, Token } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import { type CommandValues, placeOf } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import type { DialTrials } from "../managers/dial_trials.ts";
import { managerAddresses } from "../nodes/lookup.ts";
import { RejectedError } from "../rejected_error.ts";
import type { Issuer } from "./issuer.ts";
import { Placement } from "./placement.ts";
import { PROBE_BYTES } from "./site_probe.ts";
import { labelsAtJoin, requireTokenSite } from "./token_grants.ts";
import type { Witnesses } from "./witnesses.ts";

const MAX_CLOCK_SKEW_MS = 5 * 60_000;

/** What the leader has found out about a request. */
interface Admitted extends Pick<Token, "role" | "secretHash"> {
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
  readonly #trials: DialTrials;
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
      readonly isDead: (node: Node) => boolean;
    },
  ) {
    this.#log = log;
    this.#issuer = issuer;
    this.#placement = new Placement({ state: () => log.state, witnesses, clock: ports.clock });
    this.#trials = ports.trials;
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
    const granted = replaced === undefined ? token : { site: siteOf(replaced) };
    requireTokenSite(granted, request);
    this.#checkClock(request.nowMs);
    const { publicKey, spkiHash } = this.#issuer.readRequest(request.csr);
    const joiner = {
      payload: decodeProbe(request.probe),
      vtep: parseAddress(request.facts.vtepAddress),
      control: parseAddress(hostOf(request.facts.controlAddress)),
      peerHost: hostOf(peerAddress),
      port: state.settings.plainVxlanPort,
    };
    const admit = (site: string) =>
      this.#admit(request, { secretHash, role, labelled, publicKey, site, peerAddress, replaced });
    // It has lost the answer, and keeps its place.
    const known = state.nodeBySpki(spkiHash);
    if (known !== undefined) return await admit(siteOf(known));
    if (token.replacesNode !== undefined) this.#requireDead(replaced);
    const tryFirst = (site: string) => this.#trials.join(request, site, () => admit(site));
    // The site of a token is no typo of the host, so the first host founds it.
    return await this.#placement.place(
      granted.site === undefined
        ? request
        : { ...request, newSite: !state.sites.has(granted.site) },
      joiner,
      self,
      role === "manager" ? tryFirst : admit,
      replaced,
    );
  }

  async #admit(
    { facts, publicAddresses }: JoinRequest,
    { secretHash, role, labelled, publicKey, site, peerAddress, replaced }: Admitted,
  ): Promise<JoinReply> {
    const id = newId(this.#random);
    const certificate = await this.#issuer.issueNode(this.#log.state, { id, role, publicKey });
    const place = placeOf({ site, publicAddresses });
    // It may have come back during the probe.
    if (replaced !== undefined) this.#requireDead(replaced);
    const joined = await this.#log.commit({ kind: "anonymous" }, {
      kind: "node.join",
      body: { secretHash, node: { id, role, ...labelled, ...place, facts, certificate } },
    });
    this.#logger.info("A node has joined", {
      node: joined.id,
      hostname: facts.hostname,
      role,
      site,
      peer: peerAddress,
      ...(replaced !== undefined && { replaces: replaced.id }),
    });
    return { ...this.#reply(joined), ...placeOf({ site }) };
  }

  #reply(joined: CommandValues["node.join"]): JoinReply {
    const { state } = this.#log;
    return {
      v: 1,
      nodeId: joined.id,
      clusterId: state.clusterId,
      certificate: joined.certificate,
      roots: state.authority.roots,
      managers: managerAddresses(state),
      incarnation: state.incarnation,
      stateTimeMs: this.#log.stateTimeMs(),
    };
  }

  /** `apply` checks the token again. This early check saves a signature and a probe for a wrong guess. */
  #findToken(secretHash: string): Token {
    const token = this.#log.state.tokenBySecret(secretHash);
    if (token !== undefined) return token;
    throw new RejectedError({
      code: "token-unknown",
      message: "No such join token: it was deleted, or never made. Ask for a new one with " +
        "`agent token create` on a manager",
    });
  }

  #requireDead(replaced: Node | undefined): void {
    if (replaced === undefined) {
      throw new RejectedError({
        code: "not-found",
        message: "The token replaces a node that is no longer a member. Ask for a new one with " +
          "`agent token create` on a manager",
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
        `${aheadMs > 0 ? "ahead of" : "behind"} ` +
        "this manager's: set the clock that is wrong, then join again",
    });
  }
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
