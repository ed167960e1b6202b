import { decodeBase64url, present, type Random } from "../../../base/mod.ts";
import { hashSecret, makeToken, rootPinOf } from "../../../lib/ca/mod.ts";
import type {
  LoginReply,
  LoginRequest,
  NewOperator,
  Operator,
  RequestOrigin,
  TokenOutcome,
} from "../../../model/mod.ts";
import type { OperatorControl } from "../../api/mod.ts";
import { operatorRemainingMs, valueOf } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { managerAddresses } from "../nodes/lookup.ts";
import { RejectedError } from "../rejected_error.ts";
import type { Issuer } from "./issuer.ts";

const SECRET_BYTES = 16;
/** Minimum lifetime of a certificate. */
const MIN_LIFETIME_MS = 1000;

/** Makes the tokens of operators, and signs their certificates. */
export class OperatorAdmission implements OperatorControl {
  readonly #log: LeaderLog;
  readonly #issuer: Issuer;
  readonly #random: Random;
  readonly #rootIsCurrent: () => Promise<void>;

  /** @param rootIsCurrent resolves when no root rotation is due */
  constructor(log: LeaderLog, issuer: Issuer, random: Random, rootIsCurrent: () => Promise<void>) {
    this.#log = log;
    this.#issuer = issuer;
    this.#random = random;
    this.#rootIsCurrent = rootIsCurrent;
  }

  /** The secret is random, so the disk of a former manager does not reveal it. A retry therefore gets no text. */
  async create(origin: RequestOrigin, operator: NewOperator): Promise<TokenOutcome> {
    await this.#rootIsCurrent();
    const secret = this.#random.bytes(SECRET_BYTES);
    const body = { ...operator, secretHash: hashSecret(secret) };
    const outcome = await this.#log.write({
      ...origin,
      command: { kind: "operator.create", body },
    });
    if (!outcome.ok || valueOf("operator.create", outcome.value).secretHash !== body.secretHash) {
      return { outcome, text: null };
    }
    const root = decodeBase64url(
      present(this.#log.state.authority.roots[0], "the root certificate"),
    );
    return { outcome, text: makeToken({ rootSpkiPin: rootPinOf(root), secret }, "login") };
  }

  /**
   * A key that is on record gets a new certificate without a token, and without a write. So an operator outlives
   * any change of the root. A copied request is harmless: the certificate is useless without the key.
   */
  async login({ secret, csr }: LoginRequest): Promise<LoginReply> {
    await this.#log.read();
    const { publicKey, spkiHash } = this.#issuer.readRequest(csr);
    const operator = secret === undefined
      ? this.#find("spkiHash", spkiHash)
      : await this.#record(secret, spkiHash);
    const { id, name, role } = operator;
    const { state } = this.#log;
    const lifetimeMs = operatorRemainingMs(operator, this.#log.now());
    if (lifetimeMs < MIN_LIFETIME_MS) {
      const message = `Access for ${name} has expired. ` +
        `To restore it, run on a manager: agent operator extend ${name}`;
      throw new RejectedError({ code: "token-expired", message });
    }
    const { certificate } = await this.#issuer.issueNode(state, {
      id,
      role: "operator",
      publicKey,
      lifetimeMs,
    });
    const managers = managerAddresses(state);
    return { name, role, certificate, roots: state.authority.roots, managers };
  }

  #record(secret: string, spkiHash: string): Promise<Operator> {
    const { id } = this.#find("secretHash", hashSecret(decodeBase64url(secret)));
    return this.#log.commit({ kind: "anonymous" }, {
      kind: "operator.login",
      body: { id, spkiHash },
    });
  }

  #find(field: "secretHash" | "spkiHash", hash: string): Operator {
    const operator = this.#log.state.operators.values().find((one) => one[field] === hash);
    if (operator !== undefined) return operator;
    throw new RejectedError({
      code: "token-unknown",
      message:
        "The cluster does not know this operator: it was removed, or the cluster was recovered. " +
        "Run `agent operator add` as root on a manager",
    });
  }
}
