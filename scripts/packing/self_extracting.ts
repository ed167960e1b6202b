/**
 * The self-extracting form of the agent: `stub.sh`, then the compressed program, then the compressed
 * runtime, in one executable file.
 *
 * @module
 */
import { createReadStream, createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { createGzip, gzipSync } from "node:zlib";
import { sha256 } from "./commands.ts";

/** A Deno executable and its pinned hash. */
export interface Runtime {
  readonly path: string;
  readonly sha256: string;
}

export interface Contents {
  readonly stub: string;
  /** The directory of its modules; `main.js` is the entry. */
  readonly program: string;
  readonly runtime: Runtime;
  readonly architecture: string;
  readonly version: string;
  readonly commit: string;
}

/**
 * Size of the stub: one block that the shell reads at a time, so that the stub survives being overwritten.
 */
const stubSize = 8192;

/**
 * The compressed runtime. It is kept beside the runtime, because compressing takes seconds and always gives
 * the same bytes.
 */
async function compressedRuntime(runtime: Runtime): Promise<string> {
  const compressed = `${runtime.path}.gz`;
  try {
    Deno.statSync(compressed);
  } catch {
    const partial = `${compressed}.${Deno.pid}`;
    await pipeline(
      createReadStream(runtime.path),
      createGzip({ level: 9 }),
      createWriteStream(partial),
    );
    Deno.renameSync(partial, compressed);
  }
  return compressed;
}

/** A directory's files, each after a line with its size and name. The same files give the same bytes. */
function archive(directory: string): Promise<Uint8Array<ArrayBuffer>> {
  const names = [...Deno.readDirSync(directory)].map(({ name }) => name).sort();
  return new Blob(names.flatMap((name) => {
    // The stub cannot unpack an empty file.
    const text = new Blob([Deno.readTextFileSync(`${directory}/${name}`) || "\n"]);
    return [`${text.size} ${name}\n`, text];
  })).bytes();
}

/**
 * Fills in the stub, without indentation and the comments after its first paragraph. Pads it to a fixed size, because
 * the offsets in it depend on its length.
 */
export function fillStub(stub: string, values: Readonly<Record<string, string | number>>): string {
  const head = stub.indexOf("\n\n") + 1;
  const code = stub.slice(0, head) + stub.slice(head).replaceAll(/^ *#.*\n|^ +/gm, "");
  const filled = code.replace(/@([A-Z_]+)@/g, (_, name) => {
    const value = values[name];
    if (value === undefined) throw new Error(`the stub has the unknown placeholder @${name}@`);
    return `${value}`;
  });
  const spare = stubSize - new TextEncoder().encode(filled).length;
  if (spare < 1) throw new Error(`the stub is ${1 - spare} bytes longer than ${stubSize - 1}`);
  return `${filled}${"#".repeat(spare - 1)}\n`;
}

/** Writes the file. */
export async function packSelfExtracting(file: string, contents: Contents): Promise<void> {
  const plain = await archive(contents.program);
  const program = gzipSync(plain, { level: 9 });
  const runtime = await compressedRuntime(contents.runtime);
  const programHash = await sha256(plain);
  const bytes = Deno.statSync(contents.runtime.path).size + 2 * plain.length;
  const stub = fillStub(contents.stub, {
    VERSION: contents.version,
    COMMIT: contents.commit,
    ARCH: contents.architecture,
    // Includes the stub that unpacks both, so that a changed layout gets a new directory.
    HASH: await sha256(`${contents.runtime.sha256} ${programHash} ${contents.stub}`),
    PROGRAM_HASH: programHash,
    RUNTIME_HASH: contents.runtime.sha256,
    STUB_SIZE: stubSize,
    PROGRAM_SIZE: program.length,
    RUNTIME_AT: stubSize + program.length + 1,
    NEEDED_MB: Math.ceil(bytes / 1e6) + 10,
  });
  Deno.writeTextFileSync(file, stub);
  Deno.writeFileSync(file, new Uint8Array(program), { append: true });
  await pipeline(createReadStream(runtime), createWriteStream(file, { flags: "a" }));
}
