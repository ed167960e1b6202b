import { parseRelease, parseStatement, signerOf } from "../../../lib/releases/mod.ts";
import type { NewRollout, Rollout, SignedText } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { DEFAULT_ROLLOUT, Level } from "../../../protocol/mod.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  rolloutPatch,
  type RolloutRequest,
  rolloutRequest,
  signedText,
  type UpgradeView,
  upgradeView,
} from "../../../protocol/schema/releases/rollout.ts";
import { type ClusterContext, clusterRoute, submit } from "../cluster_context.ts";
import type { Control, View } from "../control.ts";
import { refuseRelease } from "./program_routes.ts";

const common = {
  path: "/v1/upgrade",
  access: "operator",
  status: 200,
  query: noQuery,
  reply: upgradeView,
} as const;

const getUpgrade = clusterRoute({
  ...common,
  method: "GET",
  operationId: "getUpgrade",
  summary: "Get the latest rollout, with each host's state and release keys",
  problems: [],
  body: nothing,
  handle: async ({ context }) => ({ body: viewOf(await context.control.leader().read()) }),
});

const startRollout = clusterRoute({
  ...common,
  method: "POST",
  operationId: "startRollout",
  summary:
    "Roll out a signed release whose binaries have been uploaded, replacing the previous rollout",
  problems: ["not-found", "upgrade-needed"],
  body: rolloutRequest,
  handle: async (call) => {
    const { context: { control }, body } = call;
    const view = await control.leader().read();
    const rollout = rolloutOf(control, body);
    if (view.state.level < Level.fleets) {
      throw new ApiProblem(
        "upgrade-needed",
        "A rollout needs 0.6.0 on all managers: see agent node ls",
      );
    }
    if (body.dryRun) {
      return { body: viewOf(view, { ...rollout, state: "paused", wave: 1, failures: 0 }) };
    }
    await submit(call, { kind: "rollout.start", body: rollout });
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
        'A statement is a line such as "agent-release-keys 1", and then at least one public key',
      );
    }
    const isKnown = view.state.rollouts.statements.some(({ text }) => text === body.text);
    const isTaken = view.state.nodes.keys().map((id) => view.upgrade(id))
      .some((said) => said?.keys.includes(signer) && said.keyNumber < number);
    if (!isKnown && !isTaken) {
      throw new ApiProblem(
        "invalid-value",
        `No host would take this statement: none has the release key ${signer} and a number below ${number}`,
      );
    }
    await submit(call, { kind: "release-keys.add", body: { ...body, number, signer } });
    return { body: viewOf(control.leader().peek()) };
  },
});

/** `/v1/upgrade`. */
export const rolloutRoutes: readonly Route<ClusterContext>[] = [
  getUpgrade,
  startRollout,
  updateRollout,
  replaceReleaseKeys,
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
    trialMs = DEFAULT_ROLLOUT.trialMs,
    maxWave = DEFAULT_ROLLOUT.maxWave,
    maxFailures = DEFAULT_ROLLOUT.maxFailures,
  } = request;
  const { signer, version, programs: listed } = readSigned(release, parseRelease);
  const programs = [...new Set(request.architectures ?? listed.keys())].map((architecture) => {
    const { name, sha256 } = listed.get(architecture) ?? {};
    if (sha256 === undefined) {
      throw new ApiProblem("invalid-value", `The list has no program for ${architecture}`, {
        field: "/architectures",
      });
    }
    const sizeBytes = control.programs?.sizeOf(sha256) ?? 0;
    if (sizeBytes > 0 || request.dryRun) return { architecture, sha256, sizeBytes };
    throw new ApiProblem(
      "not-found",
      `The leader does not have ${name}: upload it, and start again`,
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
  };
}

function viewOf(view: View, rollout: Rollout | null = view.state.rollouts.current): UpgradeView {
  const pinned = view.state.nodes.values().flatMap(({ id, facts: { hostname } }) =>
    view.upgrade(id)?.keys.map((fingerprint) => ({ fingerprint, hostname })) ?? []
  );
  const keys = [...Map.groupBy(pinned, ({ fingerprint }) => fingerprint)]
    .map(([fingerprint, all]) => ({ fingerprint, hostnames: all.map(({ hostname }) => hostname) }));
  const hostsWithoutKey = keys.length === 0 ? undefined : view.state.nodes.values()
    .filter(({ id }) => view.upgrade(id) === null).map(({ facts }) => facts.hostname).toArray();
  if (rollout === null) return { rollout, keys, hostsWithoutKey };
  const { release: _, ...shown } = rollout;
  const copyingManagers = view.state.managers()
    .filter(({ id }) =>
      rollout.state === "running" && view.liveness(id).alive &&
      view.upgrade(id)?.mirrored !== rollout.id
    )
    .map(({ facts }) => facts.hostname);
  return {
    rollout: { ...shown, copyingManagers, hosts: view.rolloutHosts(rollout) },
    keys,
    hostsWithoutKey,
  };
}
