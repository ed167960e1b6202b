import { readdirSync } from "node:fs";
import { isTest } from "./layers.ts";

/** The product's source, relative to the repository: without tests, and without the page, which has its own settings. */
export function sourcePaths(): string[] {
  const all = readdirSync(new URL("../../src", import.meta.url), {
    recursive: true,
    encoding: "utf8",
  });
  const paths = all.map((path) => `src/${path}`).sort();
  return [
    "main.ts",
    ...paths.filter((path) => path.endsWith(".ts") && !isTest(path) && !path.includes("/page/")),
  ];
}
