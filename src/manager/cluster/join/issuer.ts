import {
  type Bytes,
  type Clock,
  decodeBase64url,
  encodeBase64url,
  type Id,
  present,
  type Random,
  type Role,
} from "../../../base/mod.ts";
import {
  checkCsr,
  type CheckedCsr,
  CsrRejectedError,
  issue,
  readIssued,
  RootRejectedError,
} from "../../../lib/ca/mod.ts";
import type { CertificateRecord } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { RejectedError } from "../rejected_error.ts";

/**
 * Signs node certificates with the cluster's root key. Only the leader signs. The record has to be
 * committed before the certificate leaves the process.
 */
export class Issuer {
  readonly #clock: Clock;
  readonly #random: Random;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * Reads the key in a CSR. Nothing else in it is used.
   *
   * @throws {RejectedError} `csr-rejected`
   */
  readRequest(csr: string): CheckedCsr {
    try {
      return checkCsr(decodeBase64url(csr));
    } catch (error) {
      if (!(error instanceof CsrRejectedError || error instanceof TypeError)) throw error;
      throw new RejectedError({ code: "csr-rejected", message: error.message, field: "/csr" });
    }
  }

  /**
   * Signs a certificate. The caller has checked that the node may have it.
   *
   * @throws {RejectedError} `clock-skewed` when the root is not valid by this manager's clock
   */
  async issueNode(
    state: ClusterState,
    node: {
      readonly id: Id;
      readonly role: Role;
      /** Absent: the cluster's setting. */
      readonly lifetimeMs?: number;
      readonly publicKey: Uint8Array;
    },
  ): Promise<CertificateRecord> {
    const { roots, rootKey } = state.authority;
    const { rootNumber } = state.rootHistory;
    const root = decodeBase64url(present(roots[0], "the root certificate"));
    const nowMs = this.#clock.nowMs();
    const signed = issue({
      root,
      rootKey: decodeBase64url(rootKey),
      publicKey: node.publicKey,
      clusterId: state.clusterId,
      role: node.role,
      id: node.id,
      serial: this.#random.bytes(16),
      nowMs,
      lifetimeMs: node.lifetimeMs ?? state.settings.certificateValidityMs,
    });
    const certificate = await signed.catch((error: unknown) => {
      if (!(error instanceof RootRejectedError)) throw error;
      throw new RejectedError({ code: "clock-skewed", message: error.message });
    });
    return { ...recordOf(certificate), rootNumber };
  }
}

/** The record of a certificate that was just signed, read from the certificate itself. */
export function recordOf(certificate: Bytes): CertificateRecord {
  return { ...readIssued(certificate), certificate: encodeBase64url(certificate) };
}
