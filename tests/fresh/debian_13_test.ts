// needs: root all-cpus
import { tryReadme } from "./readme.ts";

Deno.test("the README's commands pass on a bare Debian 13", () => tryReadme("trixie"));
