import type { Id } from "../../base/mod.ts";
import type { Labels } from "../cluster.ts";

/** A file with its signature. */
export interface SignedText {
  /** The content of the file. */
  readonly text: string;
  /** What `ssh-keygen -Y sign -n agent` has written. */
  readonly signature: string;
}

/** One program of a release. */
export interface ReleaseProgram {
  /** As `uname -m` prints it. */
  readonly architecture: string;
  /** The hash of its file, hexadecimal. */
  readonly sha256: string;
  /** The size of its file. */
  readonly sizeBytes: number;
}

/** A signed statement that replaces the release keys of hosts. */
export interface KeyStatement extends SignedText {
  /** A host takes only a higher number than it has. */
  readonly number: number;
  /** Fingerprint of the key that has signed it. */
  readonly signer: string;
}

/** A signed statement that withdraws a release. Withdrawals are numbered separately from key statements. */
export interface Withdrawal extends KeyStatement {
  /** The withdrawn version. */
  readonly version: string;
}

/** What a person chooses for a rollout. */
export interface RolloutTerms {
  /** Only hosts with all these labels take part. */
  readonly labels: Labels;
  /** How long the new program must work on a host before it replaces the old one. */
  readonly trialMs: number;
  /** Maximum number of hosts in one wave. */
  readonly maxWave: number;
  /** Number of failed trials that do not stop the rollout. */
  readonly maxFailures: number;
  /** The hours in which hosts may restart, in their local time, such as `02:00-05:00`. Absent: at any time. */
  readonly window?: string | undefined;
}

/** A rollout as it begins. */
export interface NewRollout extends RolloutTerms {
  /** New with each start. */
  readonly id: Id;
  /** The release's `SHA256SUMS`. */
  readonly release: SignedText;
  /** The version in the names of its programs. */
  readonly version: string;
  /** Fingerprint of the key that has signed it. */
  readonly signer: string;
  /** The programs that were uploaded. Their bytes are never in the log. */
  readonly programs: readonly ReleaseProgram[];
}

/** The upgrade of hosts to one release. The cluster keeps it, so that late hosts catch up. */
export interface Rollout extends NewRollout {
  /** `stopped`: too many trials have failed. `paused` lets trials end; `stopped` and `cancelled` take them back. */
  readonly state: "running" | "paused" | "stopped" | "cancelled";
  /** The newest wave, from 1. */
  readonly wave: number;
  /** Number of failed trials since it was started, or was resumed after a stop. */
  readonly failures: number;
  /** The newer rollout with which it was paused, and with which it resumes. */
  readonly pausedWith?: Id;
}

/** The permission for one host to try the release, and its result. */
export interface RolloutTurn {
  /** The node. */
  readonly id: Id;
  /** The wave that it belongs to; 0: inherited from an earlier rollout of the same version. */
  readonly wave: number;
  /** Steady time of the permission. */
  readonly sinceMs: number;
  /** `open` also while the host repeats an interrupted trial. */
  readonly result: "open" | "passed" | "failed";
  /** Why it has failed, in the host's words. */
  readonly reason?: string;
  /** The operator started the same rollout again, so the host's silence no longer holds the waves. */
  readonly isExcused?: boolean;
}

/** The commands of rollouts. */
export interface RolloutCommands {
  /** Replaces all rollouts but those in `keeps`. */
  readonly "rollout.start": NewRollout & { readonly keeps?: readonly Id[] };
  /** Pauses, resumes or cancels the rollouts of a version. Without one, pauses or cancels all, or resumes the newest and those paused with it. */
  readonly "rollout.update": {
    readonly state: Exclude<Rollout["state"], "stopped">;
    readonly version?: string | undefined;
  };
  /** Gives a host its turn. */
  readonly "rollout.admit": { readonly rolloutId: Id; readonly nodeId: Id; readonly wave: number };
  /** Ends a turn, or revises a passed one. `dropped`: the host can no longer try, and may get a new turn later. */
  readonly "rollout.settle": {
    readonly rolloutId: Id;
    readonly nodeId: Id;
    readonly result: "passed" | "failed" | "dropped";
    readonly reason?: string;
  };
  /** Keeps a statement for the hosts. */
  readonly "release-keys.add": KeyStatement;
  /** Stores a withdrawal for the hosts, and cancels the rollouts of its version. */
  readonly "release.withdraw": Withdrawal;
}

/** How far a host is with the release of a rollout. */
export interface UpgradeProgress {
  /** The rollout. */
  readonly rolloutId: Id;
  /** `refused`: it has not run the program. `failed`: it has tried the program, and has gone back. */
  readonly phase: "downloading" | "fetched" | "trial" | "failed" | "refused";
  /** For people. */
  readonly detail: string;
}

/** What a host says about upgrades. */
export interface ReportedUpgrade {
  /** As `uname -m` prints it. */
  readonly architecture: string;
  /** Fingerprints of its release keys. */
  readonly keys: readonly string[];
  /** Number of the statement that has brought them; 0: none. */
  readonly keyNumber: number;
  /** Why it cannot replace its program, or null. */
  readonly obstacle: string | null;
  /** On a manager: the rollout whose programs it has, or null. */
  readonly mirrored: Id | null;
  /** Null: it has had no offer. */
  readonly progress: UpgradeProgress | null;
  /** How far its local time is ahead of UTC. This field and the following ones need format level 13. */
  readonly utcOffsetMinutes?: number | undefined;
  /** Number of the last withdrawal that it accepted; 0: none. */
  readonly withdrawalNumber?: number | undefined;
  /** The versions of the last withdrawals that it accepted. */
  readonly withdrawn?: readonly string[] | undefined;
  /** Why it still runs a withdrawn version. */
  readonly returnObstacle?: string | undefined;
  /** The last release that it gave up after a passed trial. */
  readonly fallback?: ReportedFallback | undefined;
  /** The version to which a withdrawal would return it. Needs format level 14. */
  readonly previousVersion?: string | undefined;
}

/** A release from which a host fell back. */
export interface ReportedFallback {
  /** The version that failed. */
  readonly version: string;
  /** For people. */
  readonly reason: string;
}

/** A release for one host. The host trusts only its signature. */
export interface UpgradeOffer extends Pick<Rollout, "release" | "trialMs"> {
  /** The size of the host's program. */
  readonly sizeBytes: number;
  /** False: the host only fetches the program. */
  readonly mayTry: boolean;
}

/** What the leader tells a host about upgrades, with the answer to each report. */
export interface UpgradeOrder {
  /** The host's rollout, if it runs or is paused. A trial of any other rollout ends. */
  readonly rolloutId: Id | null;
  /** For a manager: the programs that it keeps for the hosts. */
  readonly mirror?: readonly ReleaseProgram[] | undefined;
  /** For a manager: the programs of the other rollouts. It fetches them when it has nothing else to do. */
  readonly retained?: readonly ReleaseProgram[] | undefined;
  /** The withdrawals that the host would accept, lowest number first. */
  readonly withdrawals?: readonly SignedText[] | undefined;
  /** The next statement that the host would take. */
  readonly keys?: SignedText | undefined;
  /** Absent: the host fetches nothing, and begins no trial. */
  readonly offer?: UpgradeOffer | undefined;
}

/** A host of a rollout, as the leader sees it. */
export interface RolloutHost {
  /** Its node. */
  readonly nodeId: Id;
  /** Its name. */
  readonly hostname: string;
  /** The version that it has last reported. */
  readonly agentVersion: string;
  /** `held`: it waits for a host that does not answer. `unable`: it needs a person. `unreachable`: it takes part when it is back. */
  readonly state:
    | "upgraded"
    | "waiting"
    | "downloading"
    | "trial"
    | "failed"
    | "held"
    | "unable"
    | "unreachable";
  /** The wave of its trial, or null. 0: it passed in an earlier rollout of this version. */
  readonly wave: number | null;
  /** For people; it may be empty. */
  readonly detail: string;
  /** Whether it passed its trial, and is unreachable now. Absent before 0.7.0. */
  readonly isSilent?: boolean | undefined;
}

/** A host that still runs a withdrawn release. */
export interface WithdrawalHost extends Pick<RolloutHost, "nodeId" | "hostname" | "detail"> {
  /** `unable`: it cannot return to its previous program, and needs a newer release. */
  readonly state: "returning" | "unable" | "unreachable";
}
