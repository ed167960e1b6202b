import assert from "node:assert/strict";
import { EXIT_CODES } from "../exit.ts";
import { runLine } from "../testing/machine.ts";

for (
  const [line, clean] of [
    ["help", "--help"],
    ["help network create", "network create --help"],
    ["network help", "network --help"],
    ["endpoint create --help", "endpoint add --help"],
    ["network add shop --mtu", "network create shop --mtu"],
    ["help token add", "token create --help"],
    ["completions bash -- network add --su", "completions bash -- network create --su"],
    ["version", "--version"],
    ["-v", "--version"],
    ["-V", "--version"],
  ]
) {
  Deno.test(`agent ${line} is agent ${clean}`, async () =>
    assert.deepEqual(await runLine(line), await runLine(clean)));
}

for (
  const [line, says] of [
    ["--json node ls", /Options must come after the command/],
    ["node --json ls", /Options must come after the command/],
    ["logs", /agent.log in the state directory/],
    ["network list", /Did you mean `ls`/],
    ["endpoint new shop", /Did you mean `add`/],
    ["restore cluster.backup", /`agent init --restore FILE`/],
    ["node add host2", /`agent token create`/],
    ["host rm host2", /`agent node rm`.*`agent host detach`/],
    ["network connect shop web", /`agent attachment add`/],
    ["endpoint inspect web", /`agent endpoint ls --json`/],
    ["operator create ann --lifetime 1d", /Use --expires instead/],
    ["rule ls", /`agent network ls`/],
    ["x", /`x` is not a command \(/],
    ["network create --opt encrpyted shop", /`--opt`.*no option "encrpyted"/],
    ["network create -o encrypted=true,internal=true shop", /repeat --opt/],
    ["network create -o com.docker.network.driver.mtu=big shop", /number of bytes/],
    ["network create -o com.docker.network.driver.mtu=1300 --mtu 1400 shop", /Specify only one/],
    ["network create -d bridge shop", /`--driver`.*leave it out/],
    ["network create --scope local shop", /leave it out/],
    ["network create --ipam-driver default shop", /omit this option/],
    ["network create shop --gateway 10.0.0.1", /first address/],
    ["network create shop --encrypt", /Did you mean `--encrypted`/],
    ["network create shop --encrypted=true", /`--encrypted` takes no value/],
    ["network create shop --mtu", /`--mtu` needs a value/],
    ["network create shop --mtu --json", /`--mtu` needs a value/],
    ["network create \u2013encrypted", /long dash/],
    ["node ls --format json", /--json/],
    ["exec -it shop -- bash", /`-i`.*omit this option/],
    ["init --advertise-addr 192.0.2.1", /Use --advertise instead/],
    ["backup -", /Specify a file/],
    ["settings set rotation=1h", /not one of key-rotation-interval/],
    ["settings set epoch-limit 1h", /write epoch-limit=DURATION/],
    ["join 192.0.2.1 --token AGTKN-1-aaaa-se cret", /split across lines/],
  ] as const
) {
  Deno.test(`agent ${line}: the refusal names the right form`, async () => {
    const { code, stderr } = await runLine(line);
    assert.equal(code, EXIT_CODES.usage);
    assert.match(stderr, says);
  });
}
