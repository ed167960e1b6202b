import {
  type Bytes,
  type Clock,
  decodeUtf8,
  encodeUtf8,
  type Id,
  inParts,
  isObject,
  type JsonObject,
  pause,
  type Random,
} from "../../base/mod.ts";
import type { DialResponse } from "../../lib/tls/mod.ts";
import type {
  ClosingPrefix,
  EndpointNames,
  JoinableNetwork,
  NetworkExistence,
  PublishRequest,
  WorkloadIdentity,
} from "../../model/mod.ts";
import { CONNECTION_SEARCH, Header } from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import { HostError } from "../host_error.ts";
import type { OwnLeader } from "../ports.ts";
import type { LeaderLink, LeaderRequest } from "./leader_link.ts";
import { readClosing } from "./closing_prefixes.ts";
import { RequestMarks } from "./request_marks.ts";

/** An endpoint that the leader is asked to create. */
export interface WantedEndpoint extends WorkloadIdentity {
  readonly id: Id;
  readonly network: string;
  readonly name?: string;
  readonly aliases?: readonly string[];
  readonly publish?: readonly PublishRequest[];
  readonly ip?: string;
  readonly mac?: string;
  readonly isHost?: true;
  readonly hasPods?: true;
  readonly isSpare?: true;
  readonly resumes?: true;
  readonly keepsMetadata?: true;
}

/** The answer is the whole state, so it has higher limits of size and time. */
const BACKUP_PATH = "/v1/cluster/backup";
const BACKUP_LIMITS = { maxResponseBytes: 256 * 1024 * 1024, tryMs: 120_000 };
/** Maximum size of the part of a backup that one turn passes on. */
const BACKUP_PART_BYTES = 256 * 1024;
/** How long to look for a leader: longer than an election, shorter than a client's patience. */
export const DEADLINE_MS = 10_000;
/** How long to wait for a leader that is there, but overloaded. */
export const OVERLOAD_DEADLINE_MS = 60_000;
/** Maximum pause after a leader has said that it is busy. */
const BUSY_PAUSE_MS = 1_000;
/** Maximum pause between two tries. An election takes about 1 s, and a client should not wait much longer. */
const LONGEST_PAUSE_MS = 200;
/** All other headers of a client concern only its own connection. */
const FORWARDED_HEADERS = [
  "content-type",
  Header.idempotencyKey,
  "if-match",
  "if-none-match",
  "accept",
  Header.request,
  Header.user,
];
const ANSWERED_HEADERS = [
  "content-type",
  "etag",
  "location",
  "retry-after",
  "allow",
  "cache-control",
];

type SentRequest = Omit<LeaderRequest, "deadlineMs"> & { readonly signal: AbortSignal };

/** Sends requests of this host's root to the leader. */
export class LeaderRequests {
  readonly #link: LeaderLink;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #marks: RequestMarks;
  readonly #ownLeader: OwnLeader | null;
  readonly #removed = new AbortController();

  /** Asks `ownLeader` first, which needs no network, then the leader over `link`. */
  constructor(link: LeaderLink, clock: Clock, random: Random, ownLeader: OwnLeader | null) {
    this.#link = link;
    this.#clock = clock;
    this.#random = random;
    this.#ownLeader = ownLeader;
    this.#marks = new RequestMarks(clock, random);
  }

  /** Takes the steady time from an answer of the leader that has just arrived. */
  setSteadyTime(steadyMs: number): void {
    this.#marks.heard(steadyMs);
  }

  /**
   * Forwards a request of the unix socket to the leader, with this node's certificate, and returns the
   * answer. It may be sent several times until a leader answers, but the leader does it only once.
   *
   * @throws {HostError} `unavailable` when no leader has answered
   */
  async forward(request: Request): Promise<Response> {
    const headers: Record<string, string> = {};
    for (const name of FORWARDED_HEADERS) {
      const value = request.headers.get(name);
      if (value !== null) headers[name] = value;
    }
    const isRead = request.method === "GET" || request.method === "HEAD";
    const body = isRead ? undefined : new Uint8Array(await request.arrayBuffer());
    if (isRead || Header.idempotencyKey in headers || Header.request in headers) {
      return await this.#forward(request, headers, body);
    }
    return await this.#marks.send(
      (mark) => this.#forward(request, { ...headers, [Header.request]: mark }, body),
      (answer) => answer.clone().json().catch(() => null),
    );
  }

  /** The leader repeats no answer to a former member. So if the first one is lost, the removal itself is the answer. */
  forwardOwnRemoval(request: Request): Promise<Response> {
    const signal = AbortSignal.any([request.signal, this.#removed.signal]);
    return this.forward(new Request(request, { signal })).catch((error: unknown) => {
      if (!this.#removed.signal.aborted) throw error;
      return new Response(null, { status: 204 });
    });
  }

  /** The cluster says that this node is no longer a member. */
  removed(): void {
    this.#removed.abort();
  }

  async #forward(
    request: Request,
    headers: Record<string, string>,
    body: Bytes | undefined,
  ): Promise<Response> {
    const url = new URL(request.url);
    const { method } = request;
    const content = body === undefined || body.length === 0 ? {} : { body };
    const isBackup = url.pathname === BACKUP_PATH;
    const isSearch = CONNECTION_SEARCH.path.test(url.pathname);
    const limit = isBackup ? BACKUP_LIMITS : isSearch ? { tryMs: CONNECTION_SEARCH.clientMs } : {};
    // Without the signal, which is costly: only the stream of a node listens to it, and that is never forwarded.
    const own = await this.#ownLeader?.fetch(
      new Request(url, {
        method,
        headers: { ...headers, "content-length": `${body?.length ?? 0}` },
        ...content,
      }),
    );
    if (own !== undefined && own !== null) return own;
    const { signal } = request;
    const path = url.pathname + url.search;
    // If this host wins the election, its waiting requests must not cost it both ends of TLS.
    const hasLed = this.#ownLeader?.leads();
    const isNeedless = () => !hasLed && this.#ownLeader?.leads() === true;
    const sent = { method, path, headers, ...content, ...limit, signal, isNeedless };
    const answer = await this.#send(sent).catch((error) =>
      isNeedless() && !signal.aborted ? null : Promise.reject(error)
    );
    if (answer === null) return await this.#forward(request, headers, body);
    const answered = new Headers();
    for (const name of ANSWERED_HEADERS) {
      const value = answer.headers.get(name);
      if (value !== null) answered.set(name, value);
    }
    const bodyless = answer.status === 204 || answer.status === 304;
    const turns = { partBytes: BACKUP_PART_BYTES, pause: () => pause(this.#clock, 0, signal) };
    const passed = isBackup ? ReadableStream.from(inParts([answer.body], turns)) : answer.body;
    return new Response(bodyless ? null : passed, {
      status: answer.status,
      headers: answered,
    });
  }

  /**
   * Creates endpoints on this node, all or none. Returns the ids of their networks, in order.
   *
   * @throws {HostError} `unavailable` when it is unknown whether they were created; any other code is the
   * leader's refusal, with `field` as the leader names it
   */
  async createEndpoints(
    endpoints: readonly WantedEndpoint[],
    signal: AbortSignal,
  ): Promise<readonly Id[]> {
    const { endpoints: made } = await this.#write("POST", "/v1/endpoints", { endpoints }, signal);
    if (!Array.isArray(made) || made.length !== endpoints.length) {
      throw new HostError("unavailable", "The leader's response does not list the endpoints");
    }
    return made.map((endpoint: JsonObject) => String(endpoint.networkId));
  }

  /** Replaces the names of an endpoint of this node. A claim makes a spare an ordinary one. @throws {HostError} */
  async renameEndpoint(
    id: Id,
    names: EndpointNames & { readonly claim?: { readonly publish: readonly PublishRequest[] } },
    signal: AbortSignal,
  ): Promise<void> {
    await this.#write("PATCH", `/v1/endpoints/${id}`, names, signal);
  }

  /** Says which workload an endpoint of this node belongs to, and may replace its names in the same step. @throws {HostError} */
  async identifyEndpoint(
    id: Id,
    { workloadId, hostname }: WorkloadIdentity,
    names: EndpointNames | null,
    signal: AbortSignal,
  ): Promise<void> {
    const patch = { ...names, workloadId, hostname: hostname ?? null };
    await this.#write("PATCH", `/v1/endpoints/${id}`, patch, signal);
  }

  /** Gives this node's own interface a prefix for pods. @throws {HostError} */
  async askForPods(id: Id, signal: AbortSignal): Promise<void> {
    await this.#write("PATCH", `/v1/endpoints/${id}`, { hasPods: true }, signal);
  }

  /** The networks on which a node may have endpoints. @throws {HostError} */
  async joinableNetworks(nodeId: Id, signal: AbortSignal): Promise<readonly JoinableNetwork[]> {
    const networks: JoinableNetwork[] = [];
    for (let after = "";;) {
      const path = `/v1/nodes/${nodeId}/networks?limit=1000${after}`;
      const { items, next } = resultOf(await this.#send({ method: "GET", path, signal }));
      if (!Array.isArray(items)) {
        throw new HostError("unavailable", "The leader's response has no list of networks");
      }
      networks.push(...items);
      if (typeof next !== "string") return networks;
      after = `&after=${next}`;
    }
  }

  /** Whether a network exists. A leader before 0.10.0 does not have the route, which counts as `unknown`. */
  async networkExistence(networkId: Id, signal: AbortSignal): Promise<NetworkExistence> {
    const answer = await this.#send({
      method: "GET",
      path: `/v1/network-ids/${networkId}`,
      signal,
    });
    const { existence } = answer.status === 404 ? { existence: "unknown" } : resultOf(answer);
    return existence === "present" || existence === "deleted" ? existence : "unknown";
  }

  /** What the host would close with an interface on this network. A leader of an earlier release names nothing. */
  async closingPrefixes(
    nodeId: Id,
    network: string,
    signal: AbortSignal,
  ): Promise<readonly ClosingPrefix[]> {
    const path = `/v1/nodes/${nodeId}/closing?network=${encodeURIComponent(network)}`;
    const answer = await this.#send({ method: "GET", path, signal });
    return answer.status === 200 ? readClosing(parseJson(answer).items) ?? [] : [];
  }

  async #write(
    method: string,
    path: string,
    content: object,
    signal: AbortSignal,
  ): Promise<JsonObject> {
    const body = encodeUtf8(JSON.stringify(content));
    const send = (mark: string) => {
      const headers = { "content-type": "application/json", [Header.request]: mark };
      return this.#send({ method, path, headers, body, signal });
    };
    return resultOf(await this.#marks.send(send, parseJson));
  }

  async #send(
    request: SentRequest,
  ): Promise<DialResponse> {
    try {
      return await this.#outlastOverload(request);
    } catch (cause) {
      if (request.signal.aborted) {
        throw new HostError("unavailable", "The client disconnected before the response arrived", {
          cause,
        });
      }
      if (!(cause instanceof NodeError)) throw cause;
      throw new HostError("unavailable", `${cause.message}. Try again`, { cause });
    }
  }

  /** Asks again while the leader says that it is busy. */
  async #outlastOverload(request: SentRequest): Promise<DialResponse> {
    const endMs = this.#clock.monotonicMs() + OVERLOAD_DEADLINE_MS;
    for (;;) {
      this.#link.returns.hurry();
      const slowDeadlineMs = endMs - this.#clock.monotonicMs();
      const answer = await this.#outlastRenewal({ ...request, slowDeadlineMs });
      if (!isBusy(answer) || this.#clock.monotonicMs() >= endMs) return answer;
      await pause(this.#clock, this.#random.below(BUSY_PAUSE_MS), request.signal);
    }
  }

  async #outlastRenewal(request: SentRequest): Promise<DialResponse> {
    const longestPauseMs = LONGEST_PAUSE_MS;
    const endMs = this.#clock.monotonicMs() + DEADLINE_MS;
    for (
      let deadlineMs = DEADLINE_MS;
      deadlineMs > 0;
      deadlineMs = endMs - this.#clock.monotonicMs()
    ) {
      const answer = await this.#link.request({ ...request, deadlineMs, longestPauseMs });
      // Such a refusal concerns only the certificate, as after a change of role, a restore or a removal. It would
      // tell the client that nothing was done, but an earlier try may have been.
      const { status, headers } = answer;
      if (!headers.has("www-authenticate") && !(status === 403 && headers.has("retry-after"))) {
        return answer;
      }
      await pause(this.#clock, longestPauseMs, request.signal);
    }
    throw new NodeError("unavailable", "This host is waiting for a new certificate");
  }
}

/** The code `too-many-requests` has the same status, but a quota does not pass in a minute. */
function isBusy(answer: DialResponse): boolean {
  return answer.status === 429 && answer.text().includes('"code":"busy"');
}

function resultOf(answer: DialResponse): JsonObject {
  const body = parseJson(answer);
  if (answer.status >= 300) throw refusal(answer.status, body);
  return body;
}

function parseJson(answer: DialResponse): JsonObject {
  try {
    const body: unknown = JSON.parse(decodeUtf8(answer.body));
    // `JSON.parse` returns only JSON values.
    if (isObject(body)) return body as JsonObject;
  } catch {
    // The error below reports it.
  }
  throw new HostError(
    "unavailable",
    `The leader returned status ${answer.status} without a JSON object`,
  );
}

/** Turns the leader's problem document into an error of this host's own API. */
function refusal(status: number, problem: JsonObject): HostError {
  const { code, detail, field, details } = problem;
  if (typeof code !== "string" || typeof detail !== "string" || status >= 500) {
    const said = typeof detail === "string" ? `: ${detail}` : "";
    return new HostError("unavailable", `The leader answered ${status}${said}`);
  }
  return new HostError(code, detail, {
    ...(typeof field === "string" ? { field } : {}),
    ...(isObject(details) ? { details: details as JsonObject } : {}),
  });
}
