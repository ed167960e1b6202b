import type { Bytes } from "../../../base/mod.ts";
import { CommandError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";

/** The answer on the socket is not HTTP/1.1 as our servers send it. */
export class HttpTextError extends CommandError {
  /** `HttpTextError`. */
  override name = "HttpTextError";

  /** @param message what is wrong with the answer */
  constructor(message: string) {
    super(EXIT_CODES.failed, message);
  }
}

/** A request to the agent of this host. */
export interface HttpRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Path and query, escaped. */
  readonly target: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Makes the request fail if the object no longer has this revision. */
  readonly ifRevision?: number;
  /** Login name of the person who asks, for events. */
  readonly user?: string | undefined;
}

const MAX_HEAD_BYTES = 64 * 1024;
/** Maximum size of an answer. The largest is a backup, and hosts forward one of this size. */
const MAX_BODY_BYTES = 256 * 1024 * 1024;
const CR = 13;
const LF = 10;

/** The text of a request (RFC 9112). The server closes the connection after its answer. */
export function encodeRequest({ method, target, body, ifRevision, user }: HttpRequest): Bytes {
  const content = body === undefined
    ? new Uint8Array(0)
    : new TextEncoder().encode(JSON.stringify(body));
  const head = [
    `${method} ${target} HTTP/1.1`,
    "host: agent",
    "accept: application/json, application/problem+json",
    "connection: close",
    ...(ifRevision === undefined ? [] : [`if-match: "${ifRevision}"`]),
    ...(user === undefined ? [] : [`agent-user: ${user}`]),
    ...(body === undefined
      ? []
      : ["content-type: application/json", `content-length: ${content.length}`]),
  ];
  return concatBytes(new TextEncoder().encode(head.join("\r\n") + "\r\n\r\n"), content);
}

/** How the end of a body is determined (RFC 9112 section 6.3). */
type Framing =
  | { readonly kind: "length"; rest: number }
  | { readonly kind: "chunked"; state: "size" | "data" | "after-data" | "trailer"; rest: number }
  | { readonly kind: "until-close" };

/**
 * Reads one response from pieces of any size. It is strict: anything that a careful server never sends is an
 * error. Both the blocking connection of `exec` and the asynchronous one use it.
 */
export class HttpResponseReader {
  #pending: Bytes = new Uint8Array(0);
  #status: number | null = null;
  #framing: Framing = { kind: "length", rest: 0 };
  readonly #body: Bytes[] = [];
  #bodyBytes = 0;
  #isComplete = false;

  /** Null until the head is complete. */
  get status(): number | null {
    return this.#status;
  }

  /** Whether the response is complete. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** The body so far. */
  get body(): string {
    return new TextDecoder().decode(concatBytes(...this.#body));
  }

  /** Takes the next bytes. @throws {HttpTextError} */
  push(bytes: Uint8Array): void {
    this.#pending = concatBytes(this.#pending, bytes);
    if (this.#status === null && !this.#readHead()) return;
    while (!this.#isComplete && this.#readBody());
    if (this.#isComplete && this.#pending.length > 0) {
      throw new HttpTextError("The agent sent more than one response");
    }
  }

  /** The server has closed the connection. @throws {HttpTextError} when the response is not complete */
  end(): void {
    if (this.#framing.kind === "until-close" && this.#status !== null) this.#isComplete = true;
    if (!this.#isComplete) {
      throw new HttpTextError(
        "The agent closed the connection before its response was complete. " +
          "The request may still have been carried out",
      );
    }
  }

  #readHead(): boolean {
    const end = indexOfBlankLine(this.#pending);
    if (end === -1) {
      if (this.#pending.length > MAX_HEAD_BYTES) {
        throw new HttpTextError("The response headers are too long");
      }
      return false;
    }
    const [first = "", ...lines] = decodeLatin1(this.#pending.subarray(0, end)).split("\r\n");
    this.#pending = this.#pending.slice(end + 4);
    const [, digits] = /^HTTP\/1\.1 ([2-5][0-9]{2}) [\t\x20-\x7e]*$/.exec(first) ?? [];
    if (digits === undefined) throw new HttpTextError(`Invalid status line: ${visible(first)}`);
    this.#status = Number(digits);
    this.#framing = this.#status === 204
      ? { kind: "length", rest: 0 }
      : framingOf(lines.map(parseField));
    return true;
  }

  /** Takes one step; false when more bytes are needed. */
  #readBody(): boolean {
    const framing = this.#framing;
    switch (framing.kind) {
      case "until-close":
        this.#keep(this.#pending.length);
        return false;
      case "length":
        framing.rest -= this.#keep(framing.rest);
        this.#isComplete = framing.rest === 0;
        return false;
      case "chunked":
        return this.#readChunked(framing);
    }
  }

  #readChunked(framing: Extract<Framing, { kind: "chunked" }>): boolean {
    if (framing.state === "data") {
      framing.rest -= this.#keep(framing.rest);
      if (framing.rest > 0) return false;
      framing.state = "after-data";
    }
    const line = this.#takeLine();
    if (line === null) return false;
    switch (framing.state) {
      case "size":
        if (!/^[0-9a-fA-F]{1,8}$/.test(line)) {
          throw new HttpTextError(`Invalid chunk size: ${visible(line)}`);
        }
        framing.rest = parseInt(line, 16);
        framing.state = framing.rest === 0 ? "trailer" : "data";
        return true;
      case "after-data":
        if (line !== "") throw new HttpTextError("A chunk is longer than its declared size");
        framing.state = "size";
        return true;
      case "trailer":
        if (line !== "") throw new HttpTextError("Unexpected HTTP trailer");
        this.#isComplete = true;
        return false;
    }
  }

  #takeLine(): string | null {
    const end = this.#pending.indexOf(LF);
    if (end === -1) {
      if (this.#pending.length > 16) throw new HttpTextError("A chunk header is too long");
      return null;
    }
    if (this.#pending[end - 1] !== CR) {
      throw new HttpTextError("A chunk line does not end with CRLF");
    }
    const line = decodeLatin1(this.#pending.subarray(0, end - 1));
    this.#pending = this.#pending.slice(end + 1);
    return line;
  }

  #keep(atMost: number): number {
    const part = this.#pending.slice(0, atMost);
    this.#pending = this.#pending.slice(part.length);
    this.#bodyBytes += part.length;
    if (this.#bodyBytes > MAX_BODY_BYTES) throw new HttpTextError("The body is too long");
    this.#body.push(part);
    return part.length;
  }
}

function framingOf(fields: readonly (readonly [name: string, value: string])[]): Framing {
  const of = (wanted: string) =>
    fields.filter(([name]) => name === wanted).map(([, value]) => value);
  const codings = of("transfer-encoding");
  const lengths = of("content-length");
  // Contradicting lengths allow response smuggling: RFC 9112 section 6.1.
  if (codings.length + lengths.length > 1) {
    throw new HttpTextError("The response specifies its body length more than once");
  }
  const [coding] = codings;
  if (coding !== undefined) {
    if (coding.toLowerCase() !== "chunked") {
      throw new HttpTextError(`Unknown transfer coding: ${visible(coding)}`);
    }
    return { kind: "chunked", state: "size", rest: 0 };
  }
  const [length] = lengths;
  if (length === undefined) return { kind: "until-close" };
  if (!/^[0-9]{1,9}$/.test(length)) {
    throw new HttpTextError(`Invalid Content-Length: ${visible(length)}`);
  }
  return { kind: "length", rest: Number(length) };
}

function parseField(line: string): readonly [name: string, value: string] {
  const match = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+):[\t ]*([\t\x20-\x7e\x80-\xff]*?)[\t ]*$/.exec(line);
  const [, name, value] = match ?? [];
  if (name === undefined || value === undefined) {
    throw new HttpTextError(`Invalid header field: ${visible(line)}`);
  }
  return [name.toLowerCase(), value];
}

function indexOfBlankLine(bytes: Bytes): number {
  for (let at = bytes.indexOf(CR); at !== -1; at = bytes.indexOf(CR, at + 1)) {
    if (bytes[at + 1] === LF && bytes[at + 2] === CR && bytes[at + 3] === LF) return at;
  }
  return -1;
}

/** Decodes a head byte by byte, so that invalid UTF-8 in it is no error here. */
function decodeLatin1(bytes: Bytes): string {
  return String.fromCharCode(...bytes);
}

function visible(text: string): string {
  return JSON.stringify(text.slice(0, 60));
}

/** Copy of the function in `base`, which would load a large part of `node:net` and slow down every start. */
function concatBytes(...parts: readonly Uint8Array[]): Bytes {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
