/**
 * Runs simulations in a worker: gets a seed and answers with the result.
 *
 * @module
 */
import { realProgram } from "./program.ts";
import { simulate } from "./simulation.ts";

const program = await realProgram();
addEventListener("message", (event) => {
  if (event instanceof MessageEvent) postMessage(simulate(program, event.data.seed, event.data));
});
postMessage("ready");

// For the compiler this is a window, whose `postMessage` needs a target.
declare function postMessage(message: unknown): void;
