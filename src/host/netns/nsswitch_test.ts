import assert from "node:assert/strict";
import { withoutResolved } from "./nsswitch.ts";

Deno.test("a workload's nsswitch.conf loses resolve and its action, and keeps all else", () => {
  const cases = {
    // Debian, Fedora and Arch.
    "hosts:          files resolve [!UNAVAIL=return] dns": "hosts: files dns",
    "hosts: files myhostname mdns4_minimal [NOTFOUND=return] resolve [!UNAVAIL=return] dns":
      "hosts: files myhostname mdns4_minimal [NOTFOUND=return] dns",
    "hosts: mymachines resolve [!UNAVAIL=return] files myhostname dns":
      "hosts: mymachines files myhostname dns",
    "hosts:resolve[ !UNAVAIL = return ] files": "hosts:dns files",
    "hosts: files resolve # dns": "hosts: files dns# dns",
    "hosts:          files dns": null,
    "hosts: files dns # resolve": null,
    "# hosts: resolve": null,
    "hosts: files resolve2 dns": null,
  };
  const around = (line) => `passwd:  files systemd\n${line}\nnetworks: files\n`;
  for (const [line, expected] of Object.entries(cases)) {
    assert.equal(withoutResolved(around(line)), expected && around(expected), line);
  }
});
