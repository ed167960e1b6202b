// needs: root
import assert from "node:assert/strict";
import { openCurrentNamespace } from "../../lib/sys/mod.ts";
import { probeFrom } from "./probe.ts";

const probe = probeFrom({ openNamed: () => openCurrentNamespace() });
const SERVERS = [
  ["rsa:2048", "", /^null$/],
  [
    "rsa:2048 -addext certificatePolicies=critical,1.2.3.4",
    "",
    /unknown critical extensions are not supported/,
  ],
  ["rsa:1024", "-cipher DEFAULT@SECLEVEL=0", /RSA keys below 2048 bits/],
  ["ec -pkeyopt ec_paramgen_curve:secp521r1", "-tls1_2", /without P-521/],
  ["rsa:2048", "-tls1_2 -cipher ECDHE-RSA-AES128-SHA256", /TLS 1.2 with GCM/],
];

Deno.test("an HTTPS check names its limit to a server that it cannot talk to", async () => {
  const cwd = Deno.makeTempDirSync();
  const sh = (line) =>
    new Deno.Command("sh", { args: ["-c", line], cwd, stdout: "piped", stderr: "null" });
  try {
    for (const [key, options, expected] of SERVERS) {
      await sh(`openssl req -x509 -newkey ${key} -nodes -subj /CN=web -keyout key -out crt`)
        .output();
      await using server = sh(
        `exec openssl s_server -www -accept 127.0.0.1:0 -key key -cert crt ${options}`,
      ).spawn();
      let said = "";
      for await (
        const text of server.stdout.pipeThrough(new TextDecoderStream()).values({
          preventCancel: true,
        })
      ) {
        if (/ACCEPT .*:\d+\n/.test(said += text)) break;
      }
      const port = Number(/ACCEPT .*:(\d+)/.exec(said)[1]);
      const target = { network: "shop", ip: "127.0.0.1", port, path: "/", isHttps: true };
      assert.match(`${await probe({ ...target, timeoutMs: 10_000 })}`, expected, key);
    }
  } finally {
    Deno.removeSync(cwd, { recursive: true });
  }
});
