import { isName } from "../../../../base/mod.ts";
import {
  chooseLogin,
  DEFAULT_LOGIN,
  loadLogins,
  namedLogin,
  prefersLocalAgent,
  throwAsCommand,
} from "../../api/cluster_client.ts";
import { command, option, optionalArgument } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { format, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { readToken } from "../host/membership.ts";

const cluster = option(
  "--cluster",
  text("NAME"),
  "Local name for the cluster, if you use several. Set AGENT_CLUSTER to select one for " +
    "all commands.",
);

/** `agent login` */
export const login = command("login", {
  brief: "Log in to a cluster as an operator.",
  description:
    "Creates a key in ~/.config/agent, and obtains a certificate for it with the token from " +
    "`agent operator add`. Does not require root. Without a token, renews the certificate " +
    "and refreshes the root CAs and manager addresses.",
  examples: ["agent login manager.example.com --token AGTOP-1-...", "agent login"],
  parameters: {
    format,
    cluster,
    address: optionalArgument(
      text("ADDRESS"),
      "Address or hostname of a manager, with an optional port.",
    ),
    token: option("--token", text("TOKEN"), "Login token printed by `agent operator add`."),
    tokenFile: option(
      "--token-file",
      text("PATH"),
      "Read the token from a file, or - for standard input.",
    ),
  },
  run: async (ports, { format, cluster = namedLogin(ports), address, token, tokenFile }) => {
    const secret = (token ?? tokenFile) === undefined ? null : readToken(ports, token, tokenFile);
    const logins = await loadLogins(ports);
    const begin = () => {
      if (secret === null) return logins.renew(chooseLogin(logins, cluster), address);
      const name = cluster ?? DEFAULT_LOGIN;
      if (address === undefined) {
        throw new CommandError(EXIT_CODES.usage, "Specify the ADDRESS of a manager");
      }
      if (!isName(name)) {
        throw new CommandError(
          EXIT_CODES.usage,
          "A cluster name may contain only a-z, 0-9 and hyphens",
        );
      }
      return logins.logIn(name, address, secret);
    };
    const facts = await begin().catch(throwAsCommand);
    const { name, role, clusterId, directory } = facts;
    print(
      ports,
      format,
      facts,
      () => `Logged in to cluster ${clusterId} as ${name} (role: ${role}).\n`,
    );
    note(ports, `The key is in ${directory}.`);
    if (secret !== null && namedLogin(ports) === undefined && prefersLocalAgent()) {
      note(
        ports,
        "This host is a cluster member, so commands use its own agent. " +
          `To use the login, set AGENT_CLUSTER=${cluster ?? DEFAULT_LOGIN}.`,
      );
    }
    return EXIT_CODES.ok;
  },
});

/** `agent logout` */
export const logout = command("logout", {
  brief: "Log out, and delete the operator's key from this machine.",
  examples: ["agent logout"],
  parameters: { cluster },
  run: async (ports, { cluster = namedLogin(ports) }) => {
    const logins = await loadLogins(ports);
    logins.logOut(chooseLogin(logins, cluster));
    note(
      ports,
      "Deleted the key. Any copy of it remains valid until you run `agent operator rm` on a manager.",
    );
    return EXIT_CODES.ok;
  },
});
