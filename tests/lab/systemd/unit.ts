/** Tries the agent's unit on a manager with the network `shop`, which may also be a guest of tests/service. */
import { RUN_DIR } from "../cluster/cluster.ts";

/** Uses of all capabilities of the agent: without one of them, this fails. */
export const USES = `set -e
systemctl daemon-reload
timeout 60 systemctl restart agent
# A namespace where only its user may look, as that of a container without root.
install -d -m 700 -o nobody /srv/user
touch /srv/user/netns
unshare --net=/srv/user/netns true
trap 'umount /srv/user/netns' EXIT
curl --silent --fail --max-time 30 --unix-socket ${RUN_DIR}/agent.sock http://agent/v1/attachments \
  -H 'content-type: application/json' -d '{"netns":"/srv/user/netns","networks":[{"network":"shop"}]}'
# The host replaces its resolv.conf, and a command gets its own back.
replace='cp /etc/resolv.conf /etc/new && mv /etc/new /etc/resolv.conf'
own='timeout 20 sh -c "until grep -q 10.64 /etc/resolv.conf; do sleep 0.1; done"'
agent exec shop -- sh -c "nsenter --target 1 --mount sh -c '$replace' && $own"`;

/** Runs `test` while the unit has a drop-in, which takes effect at the next restart. */
export async function withDropIn(server, text, test) {
  const directory = "/run/systemd/system/agent.service.d";
  await server.write(`${directory}/test.conf`, text);
  await server.sh("systemctl daemon-reload");
  await test();
  await server.sh(`rm -r ${directory} && systemctl daemon-reload && systemctl restart agent`);
}
