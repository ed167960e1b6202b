// needs: root
import assert from "node:assert/strict";
import { decodeUtf8 } from "../../../base/mod.ts";
import { spawnScript } from "../testing/script.ts";

/** Gives a script copies of `/etc` and `/run` that it may change, with `host` done there before it begins. */
async function runOn(host: string, code: string): Promise<string> {
  const copies = "mount -t tmpfs none /run && mkdir -p /run/etc /run/agent && " +
    "cp -a /etc/. /run/etc && mount --bind /run/etc /etc && rm /etc/resolv.conf";
  const shell = `${copies} && ${host} && exec "$@"`;
  const under = ["unshare", "--mount", "sh", "-c", shell, "sh"];
  const { stdout, stderr } = await spawnScript(code, {}, under).output();
  assert.equal(decodeUtf8(stderr), "");
  return decodeUtf8(stdout);
}

const USE = `
  sys.useResolvConf("nameserver 10.64.0.1\\n", "/run/agent");
  console.log(Deno.readTextFileSync("/etc/resolv.conf").trim());
`;

const HOSTS = {
  "a plain file": "echo host >/etc/resolv.conf",
  "a link into the directory of systemd-resolved": `mkdir -p /run/systemd/resolve &&
    ln -s ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf &&
    echo host >/run/systemd/resolve/stub-resolv.conf`,
  "a link to a different place": `mkdir /run/resolvconf && echo host >/run/resolvconf/resolv.conf &&
    ln -s /run/resolvconf/resolv.conf /etc/resolv.conf`,
};

for (const [kind, host] of Object.entries(HOSTS)) {
  Deno.test(`a process gets its own resolv.conf where the host has ${kind}`, async () => {
    assert.equal(await runOn(host, USE), "nameserver 10.64.0.1\n");
  });
}

Deno.test("the host's file stays as it is", async () => {
  const before = Deno.readTextFileSync("/etc/resolv.conf");
  const others = `new Deno.Command("nsenter", {
    args: ["--mount=/proc/" + Deno.ppid + "/ns/mnt", "cat", "/etc/resolv.conf"],
  }).outputSync().stdout`;
  const shown = await runOn(
    "echo host >/etc/resolv.conf",
    `${USE} console.log(new TextDecoder().decode(${others}));`,
  );
  assert.equal(shown, `nameserver 10.64.0.1\n${before}\n`);
});

Deno.test("the C library cannot ask the host's services instead", async () => {
  const host = `echo host >/etc/resolv.conf && mkdir -p /run/systemd/resolve /run/nscd &&
    touch /run/systemd/resolve/io.systemd.Resolve /run/nscd/socket`;
  const list = `for (const name of ["systemd/resolve", "nscd"]) {
    console.log([...Deno.readDirSync("/run/" + name)].filter((one) => !one.name.endsWith(".conf")).length);
  }`;
  assert.equal(await runOn(host, USE + list), "nameserver 10.64.0.1\n0\n0\n");
});

Deno.test("without a resolv.conf of the host it fails, and says which file is missing", async () => {
  const shown = await runOn("true", `try { ${USE} } catch (error) { console.log(error.message); }`);
  assert.match(shown, /^open \/etc\/resolv\.conf failed: .*ENOENT/);
});
