import * as z from "zod";
import { MAX_PART_BYTES, type ProgramStore, ReleaseError } from "../../../lib/releases/mod.ts";
import { ApiProblem, bodyLimitBytesAt, type Route } from "../../../protocol/http/mod.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  programPart,
  programQuery,
  uploadView,
} from "../../../protocol/schema/releases/rollout.ts";
import { type ClusterContext, clusterRoute, notFound } from "../cluster_context.ts";

const PATH = "/v1/programs/{sha256}";
const BINARY = "application/octet-stream";
/** Maximum number of earlier uploads that a manager keeps beside the programs of the rollout. */
const MAX_UPLOADS = 3;

const uploadProgram = clusterRoute({
  method: "POST",
  path: PATH,
  operationId: "uploadProgram",
  summary: "Upload the next part of a program to the leader",
  access: "operator",
  scope: "cluster",
  status: 200,
  repeats: "by-content",
  audit: "never",
  bodyLimitBytes: bodyLimitBytesAt(PATH),
  problems: ["not-found"],
  body: programPart,
  query: noQuery,
  reply: uploadView,
  handle: async ({ context, param: sha256, body: { sizeBytes, offset, data } }) => {
    const { runs } = context.control.leader().peek().state.rollouts;
    const store = storeFor(context, sha256);
    if (offset === 0) {
      const needed = runs.flatMap(({ rollout }) => rollout.programs.map((one) => one.sha256));
      store.prune([sha256, ...needed], MAX_UPLOADS);
    }
    await store.write({ sha256, sizeBytes }, offset, Uint8Array.fromBase64(data)).catch(
      refuseRelease,
    );
    return {
      body: { receivedBytes: store.receivedOf(sha256), isComplete: store.sizeOf(sha256) !== null },
    };
  },
});

const downloadProgram = clusterRoute({
  method: "GET",
  path: PATH,
  operationId: "downloadProgram",
  summary: "Download part of a program; each manager serves it from its own disk",
  access: "node",
  scope: "cluster",
  status: 200,
  streamType: BINARY,
  problems: ["not-found"],
  body: nothing,
  query: programQuery,
  reply: z.string(),
  handle: async ({ context, param: sha256, query: { offset = 0, length = MAX_PART_BYTES } }) => {
    const store = storeFor(context, sha256);
    const sizeBytes = store.sizeOf(sha256);
    if (sizeBytes === null) throw noProgram(sha256);
    const part = await store.read(
      sha256,
      Math.min(offset, sizeBytes),
      Math.min(length, MAX_PART_BYTES),
    );
    return new Response(part, {
      headers: { "content-type": BINARY, "content-length": `${part.length}` },
    });
  },
});

/** `/v1/programs`. */
export const programRoutes: readonly Route<ClusterContext>[] = [uploadProgram, downloadProgram];

/** Turns the refusal of a key, a signature or a file into the caller's problem. */
export function refuseRelease(error: unknown): never {
  throw error instanceof ReleaseError ? new ApiProblem("invalid-value", error.message) : error;
}

function storeFor({ control: { programs } }: ClusterContext, sha256: string): ProgramStore {
  if (programs === undefined || !/^[0-9a-f]{64}$/.test(sha256)) throw noProgram(sha256);
  return programs;
}

function noProgram(sha256: string): ApiProblem {
  return notFound("program with the hash", sha256, { in: "path", field: "sha256" });
}
