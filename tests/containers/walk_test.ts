// needs: root vxlan nft
/** A short course of the Compose walk, which takes each main kind of step once. `tests/walk` has the random ones. */
import "./new_runtimes.ts";
import { runComposeWalk } from "../walk/compose/run.ts";

const STEPS = [
  "a network is created",
  "a container is connected",
  "a network is deleted",
  "a network is created",
  "a start fails",
  "everything stops, is pruned, and starts",
  "the project's network is replaced",
  "the manager stops",
  "containers restart together",
  "the project is recreated",
  "networks are pruned",
  "dockerd restarts",
];

Deno.test("each container has what its user asked for, or the doctor names it", () =>
  runComposeWalk({ seed: 9, steps: STEPS, command: "./scripts/test containers walk" }));
