// needs: root netns vxlan
// uses: git a1c3dc2 packaging arm-runtime
/**
 * The files of `scripts/package` and the installation by npm, from clones of the commit that is checked out.
 * Changes that are not committed are not tested.
 *
 * @module
 */
import assert from "node:assert/strict";
import { mustRun, root } from "../../scripts/packing/commands.ts";
import { AGENT_VERSION } from "../../src/agent/version.ts";
import { type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { addPrograms } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const ARCHITECTURES = { x86_64: "amd64", aarch64: "arm64" } as const;
const ARCHITECTURE = Deno.build.arch;
/** A lab's host sees the machine's database of packages, which must stay as it is. */
const DPKG = "dpkg --admindir=/run/dpkg --log=/run/dpkg.log --force-depends";
const RPM = "rpm --dbpath=/run/rpm";

const sh = (script: string) => mustRun(["sh", "-ec", script]);
const deb = (from: string, name = ARCHITECTURE) =>
  `${from}/agent_${AGENT_VERSION}_${ARCHITECTURES[name]}.deb`;
const rpm = (from: string, name = ARCHITECTURE) => `${from}/agent-${AGENT_VERSION}.${name}.rpm`;

Deno.test("packages", async (t) => {
  const work = Deno.makeTempDirSync();
  const made = `${work}/one/dist/packages`;
  try {
    await sh(`git clone -q ${root} ${work}/one; ${work}/one/scripts/package`);
    await t.step("a clone in a different place gives the same bytes", () => repeats(work, made));
    await t.step("each package has the single file of its architecture", () => hasProgram(made));
    await t.step("the licences are those of all that is bundled", () => hasLicences(made));
    await t.step(
      "from the .deb, two workloads talk; a purge keeps the state",
      () =>
        onHost(async (host) => {
          await host.sh(`${DPKG} --install ${deb(made)}`);
          await talks(host);
          await keepsState(host, `${DPKG} --purge agent`);
        }),
    );
    await t.step(
      "the .rpm takes over an installation of a1c3dc2, and restarts its agent",
      () => onHost((host) => takesOver(host, made)),
    );
    await t.step("from the git URL, two workloads talk", async () => {
      await sh(`cd /; npm install --global --prefix=${work}/npm --cache=${work}/npm-cache \
        --offline git+file://${work}/one; rm -rf ${work}/one ${work}/npm-cache`);
      await onHost(async (host) => {
        await host.sh(`ln -s ${work}/npm/bin/agent /usr/local/bin/agent`);
        await talks(host);
      });
    });
  } finally {
    Deno.removeSync(work, { recursive: true });
  }
});

async function repeats(work: string, made: string): Promise<void> {
  const other = `${work}/further/down/with space`;
  await sh(`umask 077; git clone -q ${root} '${other}'; TZ=Asia/Tokyo '${other}/scripts/package'`);
  const sums = await sh(`cd ${made}; sha256sum --check --quiet SHA256SUMS; cat SHA256SUMS`);
  assert.equal(Deno.readTextFileSync(`${other}/dist/packages/SHA256SUMS`), sums);
  assert.equal(sums.trim().split("\n").length, [...Deno.readDirSync(made)].length - 1);
}

async function hasProgram(made: string): Promise<void> {
  for (const name of ["x86_64", "aarch64"] as const) {
    const single = `${made}/agent-${AGENT_VERSION}-linux-${name}`;
    assert.match(await sh(`head -n 2 ${single}`), new RegExp(` for ${name} Linux`));
    assert.equal(
      await sh(`dpkg-deb --field ${deb(made, name)} Architecture`),
      `${ARCHITECTURES[name]}\n`,
    );
    await sh(
      `dpkg-deb --fsys-tarfile ${deb(made, name)} | tar -xO ./usr/bin/agent | cmp - ${single}`,
    );
    const ask = `rpm --dbpath=${made}/../rpm`;
    assert.match(await sh(`${ask} --checksig ${rpm(made, name)}`), /digests OK/);
    const files = await sh(
      `${ask} -qp --qf '%{ARCH}\\n[%{FILEDIGESTS} %{FILEMODES:perms} %{FILEUSERNAME} %{FILENAMES}\\n]' ${
        rpm(made, name)
      }`,
    );
    const [digest] = (await sh(`sha256sum ${single}`)).split(" ");
    assert(files.startsWith(`${name}\n${digest} -rwxr-xr-x root /usr/bin/agent\n`), files);
  }
}

function hasLicences(made: string): void {
  const text = Deno.readTextFileSync(`${made}/LICENSES.txt`);
  const titles = [...text.matchAll(/^==== (\S+) .*====$/gm)].map(([, name]) => name);
  // The runtime, a package of the page, one of the agent, and one that only a package imports.
  for (const name of ["Deno", "preact", "zod", "tslib"]) assert(titles.includes(name), name);
  assert(!titles.includes("fast-check"), "a package of the tests is not bundled");
  assert.match(text, /Copyright .* the Deno authors/);
  const bill = JSON.parse(Deno.readTextFileSync(`${made}/agent-${AGENT_VERSION}.cdx.json`));
  const libraries = bill.components.filter(({ type }) => type === "library");
  assert.deepEqual(libraries.map(({ name }) => name).sort(), titles.slice(1).sort());
}

/** Runs a test on a host whose writes to /usr, /etc and /opt do not reach the machine. */
function onHost(test: (host: ClusterHost) => Promise<void>): Promise<void> {
  return withHosts(1, async (_lab, [host]) => {
    assert(host !== undefined);
    await addPrograms(host);
    await host.sh("mkdir -p /run/dpkg/updates && touch /run/dpkg/status && ! command -v agent");
    await test(host);
  });
}

async function talks(host: ClusterHost): Promise<void> {
  await host.sh(
    "cd / && agent init && agent network create shop && agent netns add web shop --name web",
  );
  await reachesWeb(host);
}

async function reachesWeb(host: ClusterHost): Promise<void> {
  const commit = await sh("git rev-parse --short=12 HEAD");
  assert.equal(await host.sh("agent --version"), `agent ${AGENT_VERSION} (${commit.trim()})\n`);
  await waitFor("an answer of web", () => host.sh("cd / && agent exec shop -- ping -c 1 -W 2 web"));
}

async function keepsState(host: ClusterHost, removal: string): Promise<void> {
  const state = "cd /var/lib/agent && ls store/log.db && grep nodeId node.json";
  const before = await host.sh(state);
  await host.sh(`${removal} && ! command -v agent`);
  assert.equal(await host.sh(state), before);
}

async function takesOver(host: ClusterHost, made: string): Promise<void> {
  const old = (await mustRun([`${root}/scripts/setup`, "--release", "a1c3dc2"])).trim();
  // The plugin's script has the path of a download, which is gone later.
  await host.sh(`set -e; ${old} install; agent init; agent network create shop
    agent netns add web shop --name web; cp ${old} /run/download; /run/download cni install; rm /run/download`);
  const [running, policy] = [host.agentPid(), "/usr/sbin/policy-rc.d"];
  await host.sh(`echo 'exit 101' >${policy} && chmod 755 ${policy}`);
  const said = await host.sh(`${RPM} --install --nodeps ${rpm(made)} 2>&1; rm ${policy}`);
  assert.match(said, /policy-rc.d forbids a restart/);
  assert.equal(host.agentPid(), running);
  await host.sh(`${RPM} --erase agent && test ! -L /usr/local/bin/agent && ${old} install`);
  // The second time is an upgrade of the package.
  for (const options of ["--install", "--upgrade --force"]) {
    const former = host.agentPid();
    await host.sh(`${RPM} ${options} --nodeps ${rpm(made)} && ${RPM} --verify --nodeps agent`);
    assert.notEqual(host.agentPid(), former);
    assert.equal((await host.ready()).agentVersion, AGENT_VERSION);
  }
  await reachesWeb(host);
  const plugin = JSON.parse(await host.sh("/usr/local/libexec/netavark/agent info"));
  assert.equal(plugin.version, AGENT_VERSION);
  await host.sh("test ! -e /usr/local/share/man/man8/agent.8");
  await keepsState(host, `${RPM} --erase agent`);
}
