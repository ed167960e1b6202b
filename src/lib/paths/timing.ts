/** The times of the search for paths, in ms. */
export const PathTiming = {
  /** How often a busy pair pings on its path. */
  busyPingMs: 500,
  /** What each busy pair adds to that on a host with very many. */
  pingCostMs: 5,
  /** How long beyond the timeout of its way a ping may be unanswered before other ways are tried. */
  lateMs: 300,
  /** How long beyond that timeout it may be unanswered before a relay's answer takes the pair. */
  deadMs: 1_200,
  /** How long an answer counts as fresh, beyond the measured timeout. Only a fresh answer moves a path. */
  questionMs: 4_000,
  /** How long a late answer still shows that its way works. After that the ping is lost. */
  lostMs: 15_000,
  /** Minimum time between two searches of a pair, and between two reactions to its datagrams. */
  searchMs: 250,
  /** Maximum time between two searches of a busy pair without a path. Also how often its host then pings the relays. */
  urgentMs: 1_000,
  /** Maximum time between two tries of a busy pair for a direct path or a nearer relay. */
  improveMs: 3_000,
  /** Maximum time between two tries for a relay while no other one answers. */
  onlyRelayMs: 10_000,
  /** The same while a different one answers. */
  spareRelayMs: 60_000,
  /** Maximum time between two searches of an idle pair. A host that comes back calls by itself. */
  idleSearchMs: 300_000,
  /** How long a new workload waits for a relay, and then again for the path to a new peer. The next tick ends it, within a second. */
  setupMs: 900,
  /** How long a pair is busy after its last packet. */
  busyMs: 30_000,
  /** How often an idle host pings one of the relays that it uses. So it notices a dead one, and its own new address. */
  watchMs: 5_000,
  /** Maximum time without a datagram on a path that is kept open. NATs forget UDP after 30 s or more. */
  keepaliveMs: 20_000,
  /** How much longer the end that follows waits with its own keepalive. */
  followerMs: 3_000,
  /** How long a pair is without an answer before it also tries from a spare port. */
  spareAfterMs: 3_000,
  /** How long one spare port serves for tries. */
  trialPortMs: 10_000,
  /** How long a spare port stays open without a datagram. */
  sparePortMs: 60_000,
  /** How long a pair on a spare port waits before it tries the carrier's port again. The time doubles. */
  firstReturnMs: 1_000,
  /** Maximum of that time. It is longer than routers keep an idle flow. */
  longestReturnMs: 600_000,
  /** How long after a change of its public address a host probes which uplink new flows take. The time doubles. */
  firstFailbackMs: 15_000,
  /** Maximum of that time. */
  longestFailbackMs: 300_000,
  /** How long pairs try to leave an uplink that new flows no longer take. */
  failbackSearchMs: 600_000,
  /** How long a relay is without an answer by UDP before a host also connects by TCP. The spare port has had its try by then. */
  tcpAfterMs: 5_000,
  /** How long a connection stays open after its pair has gone back to UDP. The relay follows meanwhile. */
  tcpLingerMs: 10_000,
  /** Maximum age of a reading of the counters that a pong tells of. */
  freshCountMs: 1_000,
  /** How long a way that has lost packets is shunned. The time doubles while it goes on losing them. */
  firstShunMs: 60_000,
  /** Maximum of that time. */
  longestShunMs: 3_600_000,
  /** How long after a relay's departure an address counts only if a different relay names it. */
  doubtMs: 60_000,
  /** Maximum time between two pings of a host that gets no answer, for them to count as one series. */
  seriesMs: 30_000,
  /** How often to look at the times while a pair is busy or a ping is unanswered. */
  tickMs: 100,
  /** How often to look otherwise. */
  idleTickMs: 500,
} as const;
