import assert from "node:assert/strict";
import { firstConfiguration } from "./runtime.ts";
import { parseClusterDns, parseCniDirectories } from "./runtime_settings.ts";

Deno.test("containerd's directories are read from each form of its settings", () => {
  const usual = { config: "/etc/cni/net.d", plugins: ["/opt/cni/bin"] };
  assert.deepEqual(parseCniDirectories(""), usual);
  assert.deepEqual(parseCniDirectories('# bin_dir = "/old"\nconf_dir = ""'), usual);
  assert.deepEqual(
    parseCniDirectories('[a.cni]\n  bin_dir = "/usr/lib/cni" # "/b"\n  conf_dir="/c/net.d"'),
    { config: "/c/net.d", plugins: ["/usr/lib/cni"] },
  );
  assert.deepEqual(
    parseCniDirectories("bin_dir = ''\nbin_dirs = [\n  '/a',\n  '/b/c',\n]").plugins,
    ["/a", "/b/c"],
  );
});

Deno.test("kubelet's name server is read from both forms of a list", () => {
  assert.equal(parseClusterDns("kind: x\nclusterDNS:\n- 10.96.0.10\nport: 1"), "10.96.0.10");
  assert.equal(parseClusterDns('clusterDNS: ["10.43.0.10", "10.43.0.11"]'), "10.43.0.10");
  assert.equal(parseClusterDns("clusterDNS:\naddress: 10.0.0.1"), null);
  assert.equal(parseClusterDns("clusterDNS:\n- 300.0.0.1"), null);
});

Deno.test("the first configuration may be a link that leads nowhere, but no directory", () => {
  const directory = Deno.makeTempDirSync();
  try {
    assert.equal(firstConfiguration(`${directory}/missing`), null);
    Deno.mkdirSync(`${directory}/00.conf`);
    for (const name of ["01.conf.old", "87.json"]) {
      Deno.writeTextFileSync(`${directory}/${name}`, "");
    }
    Deno.symlinkSync(`${directory}/missing`, `${directory}/10.conflist`);
    assert.equal(firstConfiguration(directory), "10.conflist");
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("settings are read as their formats define them, and not line by line", () => {
  assert.deepEqual(
    parseCniDirectories('[a]\ncni.conf_dir = "/c"\ncni."bin_dirs" = [\n # "/old",\n "/new"]'),
    { config: "/c", plugins: ["/new"] },
  );
  assert.equal(parseClusterDns("clusterDNS: # both\n- fd00::a\n- 10.96.0.10"), "10.96.0.10");
  assert.equal(parseClusterDns('{"clusterDNS": ["10.96.0.10"]}'), "10.96.0.10");
  assert.equal(parseClusterDns("clusterDNS: ["), null);
});
