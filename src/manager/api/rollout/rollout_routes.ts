import {
  parseRelease,
  parseStatement,
  parseWithdrawal,
  requireWindow,
  signerOf,
} from "../../../lib/releases/mod.ts";
import type { NewRollout, Rollout, SignedText } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { DEFAULT_ROLLOUT, Level } from "../../../protocol/mod.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  rolloutPatch,
  type RolloutRequest,
  rolloutRequest,
  signedText,
  upgradeView,
} from "../../../protocol/schema/releases/rollout.ts";
import { type ClusterContext, clusterRoute, submit } from "../cluster_context.ts";
import type { Control, View } from "../control.ts";
import { keptRollouts } from "./kept_rollouts.ts";
import { refuseRelease } from "./program_routes.ts";
import { viewOf } from "./upgrade_view.ts";

const common = {
  path: "/v1/upgrade",
  access: "operator",
  scope: "cluster",
  status: 200,
  query: noQuery,
  reply: upgradeView,
} as const;

const getUpgrade = clusterRoute({
  ...common,
  method: "GET",
  operationId: "getUpgrade",
  summary: "Get the rollouts and withdrawals, with each host's state and release keys",
  problems: [],
  body: nothing,
  handle: async ({ context }) => ({ body: viewOf(await context.control.leader().read()) }),
});

const startRollout = clusterRoute({
  ...common,
  method: "POST",
  operationId: "startRollout",
  summary: "Roll out a signed release whose programs have been uploaded",
  problems: ["not-found", "upgrade-needed"],
  body: rolloutRequest,
  handle: async (call) => {
    const { context: { control }, body } = call;
    const view = await control.leader().read();
    const rollout = rolloutOf(control, body);
    if (view.state.level < Level.fleets) {
      throw new ApiProblem(
        "upgrade-needed",
        "Rollouts require version 0.6.0 on all managers. See agent node ls",
      );
    }
    requireStartable(view, rollout);
    const kept = keptBeside(view, rollout);
    if (body.dryRun) {
      return {
        body: viewOf(view, [{ ...rollout, state: "paused", wave: 1, failures: 0 }, ...kept]),
      };
    }
    const keeps = kept.map(({ id }) => id);
    await submit(call, {
      kind: "rollout.start",
      body: { ...rollout, ...(keeps.length > 0 && { keeps }) },
    });
    return { body: viewOf(control.leader().peek()) };
  },
});

const updateRollout = clusterRoute({
  ...common,
  method: "POST",
  path: "/v1/upgrade/state",
  operationId: "updateRollout",
  summary: "Pause, resume or cancel the rollout",
  problems: ["not-found", "upgrade-needed"],
  body: rolloutPatch,
  handle: async (call) => {
    await submit(call, { kind: "rollout.update", body: call.body });
    return { body: viewOf(call.context.control.leader().peek()) };
  },
});

const replaceReleaseKeys = clusterRoute({
  ...common,
  method: "POST",
  path: "/v1/upgrade/keys",
  operationId: "replaceReleaseKeys",
  summary: "Distribute a signed statement that replaces the hosts' release keys",
  problems: ["name-taken", "upgrade-needed"],
  body: signedText,
  handle: async (call) => {
    const { context: { control }, body } = call;
    const view = await control.leader().read();
    const { signer, number, keys } = readSigned(body, parseStatement);
    if (number === 0 || keys.size === 0) {
      throw new ApiProblem(
        "invalid-value",
        'A key statement must start with a line such as "agent-release-keys 1", followed by at ' +
          "least one public key",
      );
    }
    const isKnown = view.state.rollouts.statements.some(({ text }) => text === body.text);
    const isTaken = view.state.nodes.keys().map((id) => view.upgrade(id))
      .some((said) => said?.keys.includes(signer) && said.keyNumber < number);
    if (!isKnown && !isTaken) {
      throw new ApiProblem(
        "invalid-value",
        `No host would accept this key statement: none both trusts the release key ${signer} and ` +
          `has a statement number below ${number}`,
      );
    }
    await submit(call, { kind: "release-keys.add", body: { ...body, number, signer } });
    return { body: viewOf(control.leader().peek()) };
  },
});

const withdrawRelease = clusterRoute({
  ...common,
  method: "POST",
  path: "/v1/upgrade/withdrawals",
  operationId: "withdrawRelease",
  summary: "Pass on a signed statement that withdraws a release, and cancel its rollouts",
  problems: ["name-taken", "upgrade-needed"],
  body: signedText,
  handle: async (call) => {
    const { context: { control }, body } = call;
    const view = await control.leader().read();
    const { signer, number, version } = readSigned(body, parseWithdrawal);
    const isKnown = view.state.rollouts.withdrawals.some((one) =>
      one.signer === signer && one.text === body.text
    );
    // After a restore, hosts may have a withdrawal that the cluster has lost.
    const isAccepted = view.state.nodes.keys().map((id) => view.upgrade(id)).some((report) =>
      report?.keys.includes(signer) &&
      ((report.withdrawalNumber ?? 0) < number || report.withdrawn?.includes(version))
    );
    // The hosts of a bad release may all be down, but they did trust its key.
    const hasSignedRelease = view.state.rollouts.runs.some(({ rollout }) =>
      rollout.version === version && rollout.signer === signer
    );
    if (!isKnown && !isAccepted && !hasSignedRelease) {
      throw new ApiProblem(
        "invalid-value",
        `No host would accept this withdrawal: none has the release key ${signer} and a withdrawal number below ${number}`,
      );
    }
    await submit(call, { kind: "release.withdraw", body: { ...body, number, signer, version } });
    return { body: viewOf(control.leader().peek()) };
  },
});

/** `/v1/upgrade`. */
export const rolloutRoutes: readonly Route<ClusterContext>[] = [
  getUpgrade,
  startRollout,
  updateRollout,
  replaceReleaseKeys,
  withdrawRelease,
];

/** This check only spares people a mistake. Each host checks for itself. */
function readSigned<Content>(
  signed: SignedText,
  parse: (text: string) => Content,
): Content & { readonly signer: string } {
  try {
    return { signer: signerOf(signed), ...parse(signed.text) };
  } catch (error) {
    refuseRelease(error);
  }
}

function rolloutOf(control: Control, request: RolloutRequest): NewRollout {
  const {
    release,
    labels = {},
    window,
    trialMs = DEFAULT_ROLLOUT.trialMs,
    maxWave = DEFAULT_ROLLOUT.maxWave,
    maxFailures = DEFAULT_ROLLOUT.maxFailures,
  } = request;
  const { signer, version, programs: listed } = readSigned(release, parseRelease);
  const programs = [...new Set(request.architectures ?? listed.keys())].map((architecture) => {
    const { name, sha256 } = listed.get(architecture) ?? {};
    if (sha256 === undefined) {
      throw new ApiProblem(
        "invalid-value",
        `The checksum list has no program for ${architecture}`,
        {
          field: "/architectures",
        },
      );
    }
    const sizeBytes = control.programs?.sizeOf(sha256) ?? 0;
    if (sizeBytes > 0 || request.dryRun) return { architecture, sha256, sizeBytes };
    throw new ApiProblem(
      "not-found",
      `The leader does not have ${name}. Upload it and try again`,
    );
  });
  return {
    id: control.newId(),
    release,
    version,
    signer,
    programs,
    labels,
    trialMs,
    maxWave,
    maxFailures,
    ...(window !== undefined && { window }),
  };
}

/** A dry run makes these checks too, so that a refusal comes before the upload. */
function requireStartable({ state }: View, { version, window, trialMs }: NewRollout): void {
  if (state.rollouts.isWithdrawn(version)) {
    throw new ApiProblem(
      "invalid-value",
      `Version ${version} was withdrawn. Release the fix with a higher version`,
    );
  }
  if (window === undefined) return;
  if (state.level < Level.unattended) {
    throw new ApiProblem(
      "upgrade-needed",
      "A maintenance window requires version 0.7.0 on all managers. See agent node ls",
    );
  }
  try {
    requireWindow(window, trialMs);
  } catch (error) {
    refuseRelease(error);
  }
}

function keptBeside(view: View, next: NewRollout): readonly Rollout[] {
  const { level, rollouts: { current, runs } } = view.state;
  if (current === null || level < Level.unattended) return [];
  return keptRollouts(next, runs.map(({ rollout }) => rollout), view.rolloutHosts(current));
}
