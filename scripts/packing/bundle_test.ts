import assert from "node:assert/strict";
import denoSettings from "../../deno.json" with { type: "json" };
import npmSettings from "../../package.json" with { type: "json" };
import { withLazyRequire, withStableNames } from "./bundle.ts";

Deno.test("the modules' names do not depend on the bundler's hashes", () => {
  const renamed = (one: string, two: string) => {
    const texts: Readonly<Record<string, string>> = {
      "start.js": `import"./chunk-${one}.js";import("./x509.es-${two}.js")`,
      [`chunk-${one}.js`]: "shared",
      [`x509.es-${two}.js`]: `import{a}from"./chunk-${one}.js"`,
    };
    return [...withStableNames("start.js", (name) => texts[name] ?? assert.fail(name))];
  };
  const stable = [
    ["main.js", 'import"./chunk-1.js";import("./x509.es-2.js")'],
    ["chunk-1.js", "shared"],
    ["x509.es-2.js", 'import{a}from"./chunk-1.js"'],
  ];
  assert.deepEqual(renamed("34WUE6YO", "SELSC2PI"), stable);
  assert.deepEqual(renamed("ZFN33AHA", "2CBQRNB3"), stable);
});

Deno.test("require works without an import of node:module", () => {
  const text = withLazyRequire('import{createRequire as make} from "node:module";return make(url)');
  assert.equal(new Function("url", text)(import.meta.url)("node:assert/strict"), assert);
});

Deno.test("npm installs the version that the program prints", () => {
  assert.equal(npmSettings.version, denoSettings.version);
});
