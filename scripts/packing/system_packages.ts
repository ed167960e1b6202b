/**
 * The .deb and the .rpm. Both install the single file as `/usr/bin/agent`. They have no unit and no state, because
 * `agent init` and `agent join` make those. The same input gives the same bytes.
 *
 * @module
 */
import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import { companionFiles } from "../../src/clients/cli/mod.ts";
import { mustRun } from "./commands.ts";

/** What a package is made of. */
export interface PackageInput {
  /** Path of the single file. */
  readonly program: string;
  /** `x86_64` or `aarch64`. */
  readonly architecture: string;
  readonly version: string;
  /** Orders the builds of one version. It has only letters, digits and dots. */
  readonly revision: string;
  /** The time of all files, in seconds since 1970. */
  readonly epochSeconds: number;
  readonly licences: string;
}

const SUMMARY = "Encrypted overlay networks for Linux hosts";
const DESCRIPTION =
  "One program that connects containers, services and processes on several hosts.";

/** A host without any of these has nothing to take over, so the program need not unpack itself there. */
const IS_IN_USE =
  "[ -e /etc/systemd/system/agent.service ] || [ -e /usr/local/bin/agent ] || [ -e /var/lib/agent/lock ] || " +
  "[ -e /var/lib/agent/state-dir/lock ]";
const AFTER_INSTALL = `if ${IS_IN_USE}; then /usr/bin/agent install --package installed; fi`;
/** A program that cannot start must not prevent its own removal. */
const BEFORE_REMOVAL = `if ${IS_IN_USE}; then /usr/bin/agent install --package removed || true; fi`;
/** Never state: only the link of the installation, and the unpacked program of a host that is no member. */
const PURGE =
  `if [ "$(readlink /usr/local/bin/agent)" = /usr/bin/agent ]; then rm /usr/local/bin/agent; fi
if [ "$(ls -A /var/lib/agent 2>/dev/null)" = runtime ]; then rm -r /var/lib/agent || true; fi`;

const DEBIAN_ARCHITECTURES: Readonly<Record<string, string>> = {
  x86_64: "amd64",
  aarch64: "arm64",
};

/** Makes the .deb in `output`, with `work` as its empty directory. Returns the file's name. */
export async function makeDeb(input: PackageInput, work: string, output: string): Promise<string> {
  const architecture = DEBIAN_ARCHITECTURES[input.architecture];
  const files = new Map([...filesOf(input)].map(([path, bytes]) => [
    // Debian's zsh looks only here.
    path.replace("zsh/site-functions", "zsh/vendor-completions"),
    bytes,
  ]));
  const sizeKib = Math.ceil(
    [...files.values()].reduce((sum, { length }) => sum + length, 0) / 1024,
  );
  // With DPKG_ROOT, dpkg installs into a different system than the one that runs the script.
  const script = (action: string, text: string) =>
    `#!/bin/sh\nset -e\n[ "$1" = ${action} ] && [ -z "\${DPKG_ROOT-}" ] || exit 0\n${text}\n`;
  await writeTree(work, [
    ...files,
    ...Object.entries({
      "DEBIAN/control": `Package: agent
Version: ${input.version}-${input.revision}
Architecture: ${architecture}
Maintainer: The authors of agent
Installed-Size: ${sizeKib}
Depends: libc6 (>= 2.27)
Section: net
Priority: optional
Description: ${SUMMARY}
 ${DESCRIPTION}
`,
      "DEBIAN/postinst": script("configure", AFTER_INSTALL),
      "DEBIAN/prerm": script("remove", BEFORE_REMOVAL),
      "DEBIAN/postrm": script("purge", PURGE),
    }),
  ], input.epochSeconds);
  const name = `agent_${input.version}_${architecture}.deb`;
  // The program is compressed already.
  await mustRun([
    "dpkg-deb",
    "--root-owner-group",
    "-Zgzip",
    "-z1",
    "--build",
    work,
    `${output}/${name}`,
  ], {
    env: { SOURCE_DATE_EPOCH: `${input.epochSeconds}` },
  });
  return name;
}

/** The same for the .rpm. */
export async function makeRpm(input: PackageInput, work: string, output: string): Promise<string> {
  const files = filesOf(input);
  await writeTree(`${work}/tree`, files, input.epochSeconds);
  Deno.writeTextFileSync(
    `${work}/agent.spec`,
    `Name: agent
Version: ${input.version}
Release: ${input.revision}
Summary: ${SUMMARY}
License: Unspecified
AutoReqProv: no
Requires: glibc >= 2.27, coreutils, gzip, /usr/bin/flock
%description
${DESCRIPTION}
%post
${AFTER_INSTALL}
%preun
[ "$1" = 0 ] || exit 0
${BEFORE_REMOVAL}
%postun
[ "$1" = 0 ] || exit 0
${PURGE}
%files
%dir /usr/share/doc/agent
${[...files.keys()].map((path) => `/${path}`).join("\n")}
`,
  );
  const name = `agent-${input.version}.${input.architecture}.rpm`;
  const macros = {
    _topdir: work,
    _dbpath: `${work}/database`,
    _rpmdir: work,
    _rpmfilename: name,
    _buildhost: "localhost",
    _binary_payload: "w1.gzdio",
    _build_id_links: "none",
    use_source_date_epoch_as_buildtime: "1",
  };
  await mustRun([
    ...[
      "rpmbuild",
      "-bb",
      "--quiet",
      `--target=${input.architecture}-linux`,
      `--buildroot=${work}/tree`,
    ],
    ...Object.entries(macros).map(([macro, value]) => `--define=${macro} ${value}`),
    `${work}/agent.spec`,
    // HOME: the builder's own macros would change the package.
  ], { env: { SOURCE_DATE_EPOCH: `${input.epochSeconds}`, HOME: work } });
  Deno.copyFileSync(`${work}/${name}`, `${output}/${name}`);
  return name;
}

/** The files of both packages, by their paths without the first slash. */
function filesOf({ program, version, licences }: PackageInput): Map<string, Uint8Array> {
  const encoder = new TextEncoder();
  return new Map<string, Uint8Array>([
    ["usr/bin/agent", Deno.readFileSync(program)],
    ["usr/share/doc/agent/LICENSES.txt", encoder.encode(licences)],
    ...[...companionFiles(version)].map(([path, text]): [string, Uint8Array] =>
      path.startsWith("share/man/")
        ? [`usr/${path}.gz`, gzipSync(text, { level: 9 })]
        : [`usr/${path}`, encoder.encode(text)]
    ),
  ]);
}

/** Writes files with modes and times that do not depend on the builder. */
async function writeTree(
  directory: string,
  files: Iterable<readonly [path: string, content: Uint8Array | string]>,
  epochSeconds: number,
): Promise<void> {
  for (const [name, content] of files) {
    const path = `${directory}/${name}`;
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeFileSync(path, await new Blob([content.slice()]).bytes());
    Deno.chmodSync(path, /^(usr\/bin\/|DEBIAN\/p)/.test(name) ? 0o755 : 0o644);
  }
  await mustRun(["find", directory, "-type", "d", "-exec", "chmod", "00755", "{}", "+"]);
  await mustRun(["find", directory, "-exec", "touch", `--date=@${epochSeconds}`, "{}", "+"]);
}
