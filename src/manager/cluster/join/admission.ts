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
import type { JoinReply, JoinRequest, NodeFacts, Token } from "../../../model/mod.ts";
import { type CommandValues, refusalOfVtep } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { managerAddresses } from "../nodes/lookup.ts";
import { RejectedError } from "../rejected_error.ts";
import { probeAddress } from "./address_probe.ts";
import type { Issuer } from "./issuer.ts";

const MAX_CLOCK_SKEW_MS = 5 * 60_000;
const PROBE_BYTES = 16;

/** Takes in new members. */
export class MemberAdmission {
  readonly #log: LeaderLog;
  readonly #issuer: Issuer;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;

  constructor(
    log: LeaderLog,
    issuer: Issuer,
    ports: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
  ) {
    this.#log = log;
    this.#issuer = issuer;
    this.#clock = ports.clock;
    this.#random = ports.random;
    this.#logger = ports.logger;
  }

  /**
   * Signs the certificate, commits the command that records it, and only then returns it. So every
   * certificate that leaves this process is recorded.
   *
   * @param self the leader's host
   * @throws {RejectedError} when the joiner is not admitted
   */
  async join(request: JoinRequest, peerAddress: string, self: NodeFacts): Promise<JoinReply> {
    const { facts, labels = {} } = request;
    const secretHash = hashSecret(decodeSecret(request.secret));
    const { role } = this.#findToken(secretHash);
    this.#checkClock(request.nowMs);
    const { publicKey } = this.#issuer.readRequest(request.csr);
    await this.#probe(request, self);
    const id = newId(this.#random);
    const certificate = await this.#issuer.issueNode(this.#log.state, { id, role, publicKey });
    // Labels decide on which networks a node may be. A manager can set them anyway.
    const claimedLabels = role === "worker" ? Object.keys(labels).sort() : [];
    const claims = claimedLabels.length > 0 && { claimedLabels };
    const joined = await this.#log.commit({ kind: "anonymous" }, {
      kind: "node.join",
      body: { secretHash, node: { id, role, labels, ...claims, facts, certificate } },
    });
    this.#logger.info("A node has joined", {
      node: joined.id,
      hostname: facts.hostname,
      role,
      peer: peerAddress,
    });
    return this.#reply(joined);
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

  /** Probes control address from control address, and VTEP from VTEP, as later packets will travel. */
  async #probe(request: JoinRequest, self: NodeFacts): Promise<void> {
    const { state } = this.#log;
    const port = state.settings.plainVxlanPort;
    const payload = decodeProbe(request.probe);
    const vtep = parseAddress(request.facts.vtepAddress);
    // `apply` checks this again. The probe would only say that the address does not answer.
    const refusal = refusalOfVtep(`${vtep}`, [self.vtepAddress]);
    if (refusal !== null) throw refuseValue("/facts/vtepAddress", refusal);
    const control = controlHost(request.facts);
    const ways = [{ source: parseAddress(self.vtepAddress), address: vtep }];
    const isSeparate = !control.equals(vtep) || hostOf(self.controlAddress) !== self.vtepAddress;
    if (isSeparate) ways.push({ source: controlHost(self), address: control });
    const answers = await Promise.all(
      ways.map((way) => probeAddress({ ...way, port, payload, clock: this.#clock })),
    );
    if (answers.includes("translated")) {
      throw new RejectedError({
        code: "address-unreachable",
        message:
          `A NAT hides the address of the manager ${self.hostname} from the joining host. Hosts have to ` +
          "reach each other at their own addresses: route between them, or connect them by a VPN",
      });
    }
    const silent = ways.find((_, index) => answers[index] === "silent");
    if (silent === undefined) return;
    const { source, address } = silent;
    throw new RejectedError({
      code: "address-unreachable",
      message:
        `This manager cannot reach ${address} by UDP on port ${port} from its address ${source}: give an ` +
        "address of the joining host that the others can reach (--advertise, --vtep), or open that port. " +
        `If ${source} is the address that other hosts cannot reach, run \`agent advertise ADDRESS\` on ${self.hostname}`,
    });
  }
}

function controlHost({ controlAddress }: Pick<NodeFacts, "controlAddress">): IpAddress {
  return parseAddress(hostOf(controlAddress));
}

/** A short probe could be guessed, and so answered by a host that did not receive it. */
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
