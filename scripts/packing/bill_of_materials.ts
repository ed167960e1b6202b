/**
 * Writes a release's software bill of materials in CycloneDX 1.6. It has no timestamp and no serial number, so that one commit
 * always gives the same bytes.
 *
 * @module
 */
import type { BuildInfo } from "./bundle.ts";
import type { NpmPackage, Runtime } from "./bundled.ts";

const OMISSIONS = "The components inside the Deno executable are not listed: V8, ICU, SQLite, " +
  "TypeScript and Rust crates, including the TLS library. The Cargo.lock file of that Deno " +
  "release names the crates. The kernel, glibc and the host's tools are not part of the release.";

export function formatBillOfMaterials(
  { version, commit }: BuildInfo,
  packages: ReadonlyMap<string, NpmPackage>,
  runtimes: readonly Runtime[],
): string {
  const libraries = [...new Map(packages.values().map((one) => [purlOf(one), one]))]
    .sort(([one], [other]) => one < other ? -1 : 1);
  const runtimeRefs = runtimes.map(refOf);
  const bom = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: {
      component: {
        type: "application",
        "bom-ref": "agent",
        name: "agent",
        version,
        properties: [{ name: "agent:commit", value: commit }],
      },
      properties: [{ name: "agent:omissions", value: OMISSIONS }],
    },
    components: [
      ...runtimes.map((runtime) => ({
        type: "platform",
        "bom-ref": refOf(runtime),
        name: "deno",
        version: runtime.version,
        description: `The runtime of the program for ${runtime.architecture}.`,
        hashes: [{ alg: "SHA-256", content: runtime.sha256 }],
        licenses: [{ expression: "MIT" }],
        purl: `pkg:cargo/deno@${runtime.version}`,
      })),
      ...libraries.map(([purl, one]) => ({
        type: "library",
        "bom-ref": purl,
        name: one.name,
        version: one.version,
        licenses: [{ expression: licenceOf(one) }],
        purl,
      })),
    ],
    dependencies: [
      { ref: "agent", dependsOn: [...runtimeRefs, ...libraries.map(([purl]) => purl)] },
      ...libraries.map(([ref, { dependencies }]) => ({
        ref,
        dependsOn: dependencies.flatMap((key) => packages.get(key) ?? []).map(purlOf).sort(),
      })),
    ],
    compositions: [{ aggregate: "incomplete", assemblies: runtimeRefs }],
  };
  return `${JSON.stringify(bom, null, 2)}\n`;
}

function refOf({ architecture }: Runtime): string {
  return `deno-${architecture}`;
}

function purlOf({ name, version }: NpmPackage): string {
  return `pkg:npm/${name.replace("@", "%40")}@${version}`;
}

function licenceOf({ name, localPath }: NpmPackage): string {
  const { license } = JSON.parse(Deno.readTextFileSync(`${localPath}/package.json`));
  if (typeof license === "string") return license;
  throw new Error(`the package ${name} declares no licence in its package.json`);
}
