// needs: root vxlan nft by-name
import { addFirewalls, FIREWALLD, UFW } from "../../lab/cluster/firewalls.ts";
import { withScene } from "../host_interface/scene.ts";
import { isBlamed, isHealthy } from "./traces.ts";

Deno.test("a trace names ufw and firewalld, and its command opens them", (t) =>
  withScene({
    prepare: (one, two) =>
      Promise.all([
        addFirewalls(one).then(() => UFW.start(one)),
        addFirewalls(two).then(() => FIREWALLD.start(two)),
      ]),
  }, async ({ one, two }) => {
    await t.step("healthy: through both", () => isHealthy(one, "near far 80"));

    await t.step("ufw lacks the port of VXLAN", async () => {
      await one.sh("ufw delete allow 19999/udp");
      await one.sh(
        await isBlamed(
          one,
          "far near 80",
          "host-firewall",
          /bad host1: .*\(ufw\): table ip filter, chain INPUT, its policy/,
          /on host1: ufw allow from 192\.0\.2\.2 to any port 19999 proto udp$/,
        ),
      );
      await isHealthy(one, "far near 80");
    });

    await t.step("ufw has a rule against it", async () => {
      await one.sh("ufw insert 1 deny proto udp from 192.0.2.2");
      await isBlamed(
        one,
        "far near 80",
        "host-firewall",
        /chain ufw-user-input, rule 1/,
        /ufw status numbered/,
      );
      await one.sh("ufw delete deny proto udp from 192.0.2.2");
    });

    await t.step("firewalld lacks the port of VXLAN", async () => {
      await two.sh("firewall-cmd --remove-port=19999/udp");
      await two.sh(
        await isBlamed(
          one,
          "near far 80",
          "host-firewall",
          /bad host2: .*\(firewalld\): table inet firewalld/,
          /source address=192\.0\.2\.1 port port=19999 protocol=udp accept/,
        ),
      );
      await isHealthy(one, "near far 80");
    });
  }));
