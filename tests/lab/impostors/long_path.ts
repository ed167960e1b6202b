/**
 * Relays 127.0.0.1:7000 to the control port at the address in its argument, and delays what it sends by 300 ms.
 *
 * @module
 */
import { connect, createServer } from "node:net";

createServer((near) => {
  const far = connect({ host: Deno.args[0] ?? "", port: 7443 });
  far.on("error", () => near.destroy()).pipe(near);
  near.on("error", () => {}).on("close", () => far.destroy());
  near.on("data", (part: Uint8Array) => setTimeout(() => far.write(part), 300));
}).listen(7000, "127.0.0.1");
