import { argument, type Command, command, commandIn } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { choice, text } from "../../options.ts";

/** For each shell, the script that asks this program for completions. */
export const COMPLETION_SCRIPTS = {
  bash: `_agent() {
  local words=("\${COMP_WORDS[@]:1:COMP_CWORD}")
  mapfile -t COMPREPLY < <(agent completions bash -- "\${words[@]}" 2>/dev/null)
}
complete -o default -F _agent agent
`,
  fish: `complete -c agent -f -a \\
  '(agent completions fish -- (commandline -opc)[2..-1] (commandline -ct) 2>/dev/null)'
`,
  // Nushell has one completer for all external commands, so this one passes other commands on.
  nu: `$env.config.completions.external.completer = do {
  let others = $env.config.completions.external.completer?
  {|words|
    if $words.0 == "agent" {
      let found = ^agent completions nu -- ...($words | skip 1) | complete | get stdout | lines
      if ($found | is-not-empty) { $found | split column "\\t" value description }
    } else if $others != null {
      do $others $words
    }
  }
}
`,
  pwsh: `Register-ArgumentCompleter -Native -CommandName agent -ScriptBlock {
  param($last, $line, $cursor)
  $PSNativeCommandArgumentPassing = 'Standard'
  $before = $line.CommandElements | Select-Object -Skip 1 | Where-Object { $_.Extent.EndOffset -lt $cursor }
  $words = @('--') + @($before | ForEach-Object { $_.Extent.Text }) + @("$last")
  agent completions pwsh @words 2>$null | ForEach-Object {
    $word, $label, $brief = $_ -split "\`t"
    [System.Management.Automation.CompletionResult]::new($word, $label, 'ParameterValue', $brief)
  }
}
`,
  zsh: `#compdef agent
_agent() {
  local -a found
  found=(\${(f)"$(agent completions zsh -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
  _describe agent found || _files
}
compdef _agent agent
`,
};

/** How each shell takes a completion with its explanation. */
const FORMATS = {
  bash: ([word]: Completion) => `${word}\n`,
  fish: ([word, brief]: Completion) => `${word}\t${brief}\n`,
  nu: ([word, brief]: Completion) => `${word}\t${brief}\n`,
  pwsh: ([word, brief]: Completion) => `${word}\t${word}\t${brief}\n`,
  zsh: ([word, brief]: Completion) => `${word}:${brief}\n`,
};

type Completion = readonly [word: string, brief: string];

/** `agent completions`; `program` gives all commands. */
export function completionsOf(program: () => Command): Command {
  return command("completions", {
    brief: "Print a shell completion script.",
    description: "For bash, add this line to ~/.bashrc:\n\n" +
      'eval "$(agent completions bash)"\n\n' +
      "For Nushell and PowerShell, save the script to a file, and load it with `source` or `.`.",
    examples: ["agent completions bash", "agent completions zsh"],
    parameters: {
      shell: argument(
        choice("SHELL", ["bash", "fish", "nu", "pwsh", "zsh"]),
        "Shell to generate the script for.",
      ),
      // The script gives the words of a command line, and asks how the last one can go on.
      words: { value: text("WORD"), times: "any", read: (texts: readonly string[]) => texts },
    },
    run: ({ process }, { shell, words }) => {
      const found = completionsFor(program(), words).map(FORMATS[shell]).join("");
      process.stdout.write(words.length === 0 ? COMPLETION_SCRIPTS[shell] : found);
      return Promise.resolve(EXIT_CODES.ok);
    },
  });
}

/** Everything that the last word can become. */
function completionsFor(program: Command, words: readonly string[]): readonly Completion[] {
  const before = words.slice(0, -1);
  const last = words.at(-1) ?? "";
  if (before.includes("--")) return [];
  const command = before.reduce(
    (group, word) => commandIn(group, word) ?? group,
    program,
  );
  const shown = Object.values(command.parameters).filter(({ brief }) => brief !== undefined);
  const choicesOf = ({ value, brief = "" }: typeof shown[number]) =>
    (value?.choices ?? []).map((choice): Completion => [choice, brief]);
  const open = shown.find(({ option, value }) => option === before.at(-1) && value !== undefined);
  const all = open !== undefined ? choicesOf(open) : [
    ...command.commands.map(({ name, brief }): Completion => [name, brief]),
    ...shown.flatMap((one) =>
      one.option === undefined ? choicesOf(one) : [[one.option, one.brief ?? ""] as const]
    ),
    ["--help", "Show help."] as const,
  ];
  return all.filter(([word]) => word.startsWith(last));
}
