import assert from "node:assert/strict";
import { certificateToPem, externalRootCommand, issue, readExternalRoot } from "../mod.ts";
import { makeRoot, printable } from "../testing/external_root.ts";
import { key, trust } from "../testing/fixture.ts";
import { CLUSTER, MEMBER, someBytes, someId } from "../testing/forge.ts";
import { opensslOk, withFiles } from "../testing/openssl.ts";

const COMMAND = externalRootCommand(CLUSTER);

const FITTING = {
  "as advised": COMMAND,
  "with a key in SEC 1": `${COMMAND} && openssl ec -in root.key -out sec1 && mv sec1 root.key`,
  "with an empty line after the key": `${COMMAND} && echo >>root.key`,
  "with an indented key, and spaces at its line ends": `${COMMAND} && sed -i 's/.*/  & /' root.key`,
  "with text before the certificate":
    `${COMMAND} && openssl x509 -in root.pem -text >c && mv c root.pem`,
  "with key and certificate in one file":
    `${COMMAND} && cat root.key root.pem >c && cp c root.key && mv c root.pem`,
  "with a longer name": COMMAND.replace("/CN=root", "/C=DE/OU=net/CN=Example"),
  "with a name in PrintableString, as Go writes it": printable(COMMAND),
  "with a key identifier of its own":
    `${COMMAND} -addext subjectKeyIdentifier=0102 -addext authorityKeyIdentifier=none`,
};

for (const [what, command] of Object.entries(FITTING)) {
  Deno.test(`a root from outside signs what openssl accepts: ${what}`, async () => {
    const external = await makeRoot(command);
    const nowMs = Date.now();
    const { certificate: root, privateKey: rootKey } = readExternalRoot(external, trust, nowMs);
    const member = {
      clusterId: CLUSTER,
      role: "manager",
      id: MEMBER,
      publicKey: key.spki,
    } as const;
    const leaf = await issue({
      ...member,
      root,
      rootKey,
      serial: someBytes(16, 5),
      nowMs,
      lifetimeMs: 60_000,
    });
    await withFiles(
      { root: external.certificate, leaf: certificateToPem(leaf) },
      async (directory) => {
        await opensslOk(directory, "verify", "-x509_strict", "-CAfile", "root", "leaf");
      },
    );
  });
}

const UNFIT: Readonly<Record<string, readonly [string, RegExp]>> = {
  "no authority": [COMMAND.replace("CA:TRUE,pathlen:1", "CA:FALSE"), /basic constraints/],
  "no room for a successor": [COMMAND.replace("pathlen:1", "pathlen:0"), /basic constraints/],
  "a key that may not sign": [COMMAND.replace("keyCertSign,", ""), /key usage/],
  "no name constraint": [COMMAND.replace(/-addext 'name.*/, ""), /name constraint/],
  "a different cluster": [externalRootCommand(someId(9)), /different cluster/],
  "P-384": [COMMAND.replace("P-256", "P-384"), /not P-256/],
  "RSA": [COMMAND.replace("ec -pkeyopt ec_paramgen_curve:P-256", "rsa:2048"), /ECDSA/],
  "an intermediate with the name of its issuer": [
    `${COMMAND} && mv root.pem ca.pem && mv root.key ca.key && ${COMMAND} -CA ca.pem -CAkey ca.key`,
    /not signed by its own key/,
  ],
  "a short life": [COMMAND.replace("-days 3650", "-days 89"), /must remain valid/],
  "too large": [`${COMMAND} -addext nsComment=${"x".repeat(600)}`, /larger than 1024 bytes/],
  "no key identifier": [
    `${COMMAND} -addext subjectKeyIdentifier=none -addext authorityKeyIdentifier=none`,
    /key identifier/,
  ],
  "a chain": [`${COMMAND} && cat root.pem root.pem >two && mv two root.pem`, /exactly one/],
  "a different key": [
    `${COMMAND} && openssl ecparam -genkey -name prime256v1 >root.key`,
    /does not belong/,
  ],
  "a passphrase": [COMMAND.replace("-nodes", "-passout pass:secret"), /without a passphrase/],
};

for (const [what, [command, message]] of Object.entries(UNFIT)) {
  Deno.test(`a root from outside is refused: ${what}`, async () => {
    const external = await makeRoot(command);
    assert.throws(() => readExternalRoot(external, trust, Date.now()), {
      name: "RootRejectedError",
      message,
    });
  });
}

Deno.test("a root from outside is refused before its time, and a second time", async () => {
  const external = await makeRoot(COMMAND);
  assert.throws(() => readExternalRoot(external, trust, Date.now() - 600_000), /not valid before/);
  const roots = [readExternalRoot(external, trust, Date.now()).certificate];
  assert.throws(
    () => readExternalRoot(external, { ...trust, roots }, Date.now()),
    /already used a root CA/,
  );
});
