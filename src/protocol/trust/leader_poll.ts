/**
 * The long poll by which a host learns of an election: `GET /readyz` with the header `agent-leader-id`, which names the leader that
 * the host follows. The manager answers 204 with the same header when it knows a different leader, or after `holdMs`.
 * An older manager ignores the header, and answers without it.
 */
export const LEADER_POLL = {
  path: "/readyz",
  header: "agent-leader-id",
  /** In a request: answer immediately. In a response: no leader is known. */
  none: "none",
  /** Maximum time for which a manager holds the request. */
  holdMs: 180_000,
} as const;
