/** Limits on the listener's clients. A cluster runs with the defaults. */
export interface ListenerLimits {
  /** Maximum number of connections that have not begun their TLS handshake, beside one for each member. */
  readonly waiting: number;
  /** Maximum number of connections with an unfinished TLS handshake, beside one for each member. */
  readonly handshakes: number;
  /** Maximum number of handshakes that strangers of one source begin at once. After that they get ten a second. */
  readonly handshakeBurst: number;
  /** How long the first byte may take. Each wait for a turn may take as long. An operator's source gets longer. */
  readonly handshakeTimeoutMs: number;
  /** How long the TLS handshake may take. It needs a round trip, which takes seconds behind a full uplink. */
  readonly tlsTimeoutMs: number;
  /** Maximum number of connections of strangers, recovering and refused peers. */
  readonly strangers: number;
  /** How long a stranger's connection may last, however busy it is. */
  readonly strangerLifetimeMs: number;
  /** Maximum size of the body of a stranger's request. */
  readonly strangerBodyBytes: number;
  /** Maximum number of lasting connections of one member or operator. A node's further ones are closed. */
  readonly connectionsPerMember: number;
  /** Maximum number of an operator's further connections that are served. Each is closed after one request. */
  readonly singleUseConnections: number;
  /** Maximum number of an operator's connections beyond those. Each gets status 429. */
  readonly busyConnections: number;
  /** Maximum number of unanswered requests on one connection. One more ends the connection. */
  readonly requestsPerConnection: number;
  /** Maximum size of the body of a member's request. */
  readonly memberBodyBytes: number;
  /** How long a request's headers may take, from its first byte. */
  readonly headersTimeoutMs: number;
  /** How long a request with its body may take. The response has no time limit. */
  readonly requestTimeoutMs: number;
  /** How long a connection stays open without a request under way. */
  readonly idleTimeoutMs: number;
}

/**
 * Strangers hold at most 1,216 descriptors, and two for each member. Dialers end idle connections before `idleTimeoutMs`, so that the
 * server never ends one just when it is used again.
 */
export const DEFAULT_LIMITS: ListenerLimits = {
  waiting: 1024,
  handshakes: 128,
  handshakeBurst: 32,
  handshakeTimeoutMs: 5_000,
  tlsTimeoutMs: 15_000,
  strangers: 64,
  strangerLifetimeMs: 5_000,
  strangerBodyBytes: 64 * 1024,
  connectionsPerMember: 64,
  singleUseConnections: 448,
  busyConnections: 1024,
  requestsPerConnection: 2,
  memberBodyBytes: 1024 * 1024,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 30_000,
  idleTimeoutMs: 60_000,
};

/**
 * The limits that depend on how many files the process may open. Strangers must not use up a small allowance, and neither must one
 * operator. From 8,192 on, these are the defaults.
 */
export function limitsForOpenFiles(maxOpenFiles: number): Partial<ListenerLimits> {
  const share = Math.floor(maxOpenFiles / 8);
  const { waiting, singleUseConnections, busyConnections } = DEFAULT_LIMITS;
  return {
    waiting: Math.min(waiting, Math.max(256, share)),
    singleUseConnections: Math.min(singleUseConnections, share),
    busyConnections: Math.min(busyConnections, share),
  };
}
