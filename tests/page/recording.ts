/**
 * Answers of a real manager's socket, kept in files and given again. `record.ts` makes the files.
 *
 * @module
 */
import type { NetworkView, Page } from "../../src/protocol/schema/mod.ts";
import { type ClusterHost, RUN_DIR } from "../lab/cluster/cluster.ts";

/** The paths under `/v1` that `agent dashboard` reads, beside those of each network. */
const PATHS = [
  ...["self", "attachments", "cluster", "ca/status", "managers", "nodes", "networks"],
  ...["endpoints", "routes", "services", "checks", "traffic", "paths", "events"],
  ...["sites", "waiting-hosts", "upgrade", "operators", "tokens"],
];
const TIMESTAMP = /\d{4}-\d\d-\d\dT[\d:.]+Z/g;

export interface Recording {
  readonly atMs: number;
  /** By path under `/v1`. */
  readonly answers: Readonly<Record<string, unknown>>;
}

const fileOf = (name: "well" | "ill") => new URL(`recordings/${name}.json`, import.meta.url);

export async function writeRecording(name: "well" | "ill", { socket }: ClusterHost): Promise<void> {
  const answers: Record<string, unknown> = {};
  for (const path of PATHS) answers[path] = await socket.get(`/v1/${path}`);
  for (
    const { id } of await socket.get<Page<NetworkView>>("/v1/networks").then(({ items }) => items)
  ) {
    for (const path of [`networks/${id}/rules`, `networks/${id}/rules/counts`]) {
      answers[path] = await socket.get(`/v1/${path}`);
    }
  }
  Deno.writeTextFileSync(fileOf(name), `${JSON.stringify({ atMs: Date.now(), answers })}\n`);
}

export function readRecording(name: "well" | "ill"): Recording {
  return JSON.parse(Deno.readTextFileSync(fileOf(name)));
}

/** Answers on the socket of a host without an agent, as if the recording had just been made. */
export function replay(host: ClusterHost, current: () => Recording): AsyncDisposable {
  const directory = host.lab.path(RUN_DIR);
  Deno.mkdirSync(directory);
  return Deno.serve({ path: `${directory}/agent.sock`, onListen: () => {} }, ({ url }) => {
    const { atMs, answers } = current();
    const answer = answers[new URL(url).pathname.replace("/v1/", "")];
    if (answer === undefined) {
      const detail = `${url} was not recorded: add it, and run scripts/pictures --record`;
      return Response.json({ code: "not-found", detail }, { status: 404 });
    }
    const shifted = (time: string) => new Date(Date.parse(time) + Date.now() - atMs).toISOString();
    return new Response(JSON.stringify(answer).replace(TIMESTAMP, shifted));
  });
}
