package cli

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
)

// completions are the shell scripts, by shell. Each calls `hone completion words` and falls back to file names if
// that prints nothing.
var completions = map[string]string{
	"bash": `_hone() {
    COMPREPLY=()
    local IFS=$'\n'
    COMPREPLY=($(compgen -W "$(hone completion words -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)" -- "${COMP_WORDS[COMP_CWORD]}"))
}
complete -o bashdefault -o default -F _hone hone
`,
	"zsh": `#compdef hone
_hone() {
    local -a answers
    answers=("${(@f)$(hone completion words -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
    if [[ -n "${answers[*]}" ]]; then compadd -a answers; else _files; fi
}
if [[ $funcstack[1] == _hone ]]; then _hone "$@"; else compdef _hone hone; fi
`,
	"fish": `function __hone_words
    set -l words (commandline -opc) (commandline -ct)
    hone completion words -- $words[2..-1] 2>/dev/null
end
complete -c hone -a '(__hone_words)'
`,
}

func completionCommand() *cli.Command {
	script := func(shell, install string) *cli.Command {
		return &cli.Command{
			Name:        shell,
			Usage:       "print the completion script for " + shell,
			Description: "Example:\n   " + install,
			Action: cmdutil.NoArgs(func(_ context.Context, cmd *cli.Command) error {
				_, err := io.WriteString(cmd.Writer, completions[shell])
				return err
			}),
		}
	}

	return &cli.Command{
		Name:  "completion",
		Usage: "print a shell completion script for bash, zsh or fish",
		Commands: []*cli.Command{
			script("bash", "hone completion bash > ~/.local/share/bash-completion/completions/hone"),
			script("zsh",
				"hone completion zsh > ~/.zfunc/_hone      # with fpath+=~/.zfunc before compinit in ~/.zshrc"),
			script("fish", "hone completion fish > ~/.config/fish/completions/hone.fish"),
			{
				Name:        "words",
				Usage:       "print the completions for the last word of a command line",
				ArgsUsage:   "-- WORD...",
				Hidden:      true,
				Description: "Example:\n   hone completion words -- campaign sh",
				Action: func(_ context.Context, cmd *cli.Command) error {
					cmdutil.WriteLines(cmd.Writer, Complete(cmd.Root(), cmd.Args().Slice()))
					return nil
				},
			},
		},
	}
}

// Complete returns the commands, flags or flag values that can complete the last of words, which follow the name of
// the root command. An empty result means that the shell should offer file names.
func Complete(root *cli.Command, words []string) []string {
	if len(words) == 0 {
		words = []string{""}
	}

	last := words[len(words)-1]
	command := root
	var flags []cli.Flag
	pendingFlag := "" // the flag whose value comes next

	// Follow the complete words down the tree of commands, skipping flags and their values.
	for _, word := range words[:len(words)-1] {
		switch {
		case pendingFlag != "":
			pendingFlag = ""
		case strings.HasPrefix(word, "-"):
			name, _, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
			if takes, _ := LookupFlag(append(CommonFlags(), flags...), name); takes && !hasValue {
				pendingFlag = name
			}
		default:
			if sub := command.Command(word); sub != nil {
				command = sub
				flags = sub.Flags
			}
		}
	}

	var offers []string
	switch {
	case pendingFlag == "output" || pendingFlag == "o":
		offers = []string{cmdutil.OutputTable, cmdutil.OutputJSON, cmdutil.OutputYAML}
	case pendingFlag != "":
		return nil
	case strings.HasPrefix(last, "-"):
		offers = lists.Map(flags, func(f cli.Flag) string { return "--" + f.Names()[0] })
		offers = slices.DeleteFunc(offers, isHelp)
	default:
		offers = names(command.Commands)
	}

	offers = slices.DeleteFunc(offers, func(word string) bool { return !strings.HasPrefix(word, last) })
	slices.Sort(offers)
	return offers
}
