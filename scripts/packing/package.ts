/**
 * Makes the files of a release; see `usage`.
 *
 * @module
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { formatBillOfMaterials } from "./bill_of_materials.ts";
import { buildInfo } from "./bundle.ts";
import { bundledPackages, pinnedRuntimes } from "./bundled.ts";
import { inWorkDirectory, mustRun, root, run, sha256 } from "./commands.ts";
import { licencesText } from "./licences.ts";
import { makeDeb, makeRpm } from "./system_packages.ts";

const usage =
  `Usage: scripts/package [--target x86_64|aarch64|all] [--form self-extracting|auto] [--output DIR]

Makes in DIR, for each architecture, the single file, a .deb and an .rpm. Adds LICENSES.txt, a bill of materials and SHA256SUMS.
The default is all, self-extracting and dist/packages. One commit always gives the same bytes.
With --form auto, the program is that of "deno compile" where scripts/build can make it. Its runtime has no pinned hash.`;

/** The time of the commit; without git, that of `SOURCE_DATE_EPOCH`, or a fixed one. */
async function epochSeconds(): Promise<number> {
  const git = await run(["git", "log", "-1", "--no-show-signature", "--format=%ct"]).catch(() =>
    undefined
  );
  return Number(git?.code === 0 ? git.stdout : Deno.env.get("SOURCE_DATE_EPOCH") ?? 86_400);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      target: { type: "string", default: "all" },
      form: { type: "string", default: "self-extracting" },
      output: { type: "string", default: `${root}/dist/packages` },
      help: { type: "boolean" },
    },
  });
  if (values.help) return console.log(usage);
  const output = resolve(values.output);
  const { version, commit } = await buildInfo();
  const seconds = await epochSeconds();
  // Package managers take a later commit of one version for an upgrade.
  const time = new Date(seconds * 1000).toISOString().replaceAll(/\D/g, "").slice(0, 14);
  const revision = `${time}.${commit.replace("-", ".")}`;
  await inWorkDirectory(async (work) => {
    const { target, form } = values;
    const built = await run([
      `${root}/scripts/build`,
      `--target=${target}`,
      `--form=${form}`,
      `--output=${work}`,
    ]);
    if (built.code !== 0) throw new Error(built.stderr.trim());
    if (form === "auto") console.error(built.stderr.trim());
    Deno.mkdirSync(output, { recursive: true });
    const packages = await bundledPackages();
    const licences = await licencesText([...packages.values()]);
    Deno.writeTextFileSync(`${output}/LICENSES.txt`, licences);
    const bill = `agent-${version}.cdx.json`;
    Deno.writeTextFileSync(
      `${output}/${bill}`,
      formatBillOfMaterials({ version, commit }, packages, pinnedRuntimes()),
    );
    const names = ["LICENSES.txt", bill];
    for (const architecture of target === "all" ? ["x86_64", "aarch64"] : [target]) {
      const program = `${work}/agent${architecture === Deno.build.arch ? "" : `-${architecture}`}`;
      const single = `agent-${version}-linux-${architecture}`;
      await mustRun(["install", "-m", "755", program, `${output}/${single}`]);
      const input = { program, architecture, version, revision, epochSeconds: seconds, licences };
      names.push(
        single,
        await makeDeb(input, `${work}/deb-${architecture}`, output),
        await makeRpm(input, `${work}/rpm-${architecture}`, output),
      );
    }
    let sums = "";
    for (const name of names.sort()) {
      sums += `${await sha256(Deno.readFileSync(`${output}/${name}`))}  ${name}\n`;
    }
    Deno.writeTextFileSync(`${output}/SHA256SUMS`, sums);
    for (const name of [...names, "SHA256SUMS"]) console.log(`${output}/${name}`);
  });
}

try {
  await main();
} catch (error) {
  console.error(`package: ${error instanceof Error ? error.message : error}`);
  Deno.exit(1);
}
