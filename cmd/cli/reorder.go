package cli

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/internal/humanize"
)

// reorderArgs rewrites a command line as `hone COMMAND ... FLAGS -- ARGUMENTS`, so that users can put flags anywhere:
// the library accepts a flag only after the command that declares it. It rejects unknown commands. For hone help all,
// it also modifies app, so that the help lists every command.
//
// args[0] is the program's name. The slice args[:1:1] has no spare capacity, so appending to it leaves args intact.
func reorderArgs(app *cli.Command, args []string) ([]string, error) {
	if len(args) == 0 {
		return args, nil
	}
	if len(args) > 1 && args[1] == "help" { // hone help COMMAND is hone COMMAND --help
		args = append(append(args[:1:1], args[2:]...), "--help")
		if args[1] == "all" { // hone help all is hone --help with every group of commands
			app.CustomRootCommandHelpTemplate = groupedHelpTemplate(CommandGroups())
			args = slices.Delete(args, 1, 2)
		}
	}

	// command is the last one that was named.
	command := app

	// The words are sorted into three lists: the program and its commands, the flags with their values, and the rest.
	path := args[:1:1]
	var options, arguments []string
	rest := args[1:]

	// A flag may precede the command that declares it, so fall back to all commands' flags to decide whether it
	// takes a value.
	takesValue := func(name string) bool {
		takes, ok := LookupFlag(command.Flags, name)
		if !ok {
			takes, _ = LookupFlag(allFlags(app.Commands), name)
		}
		return takes
	}

	for len(rest) > 0 {
		arg := rest[0]
		rest = rest[1:]
		switch {
		case arg == "--":
			arguments = append(arguments, rest...)
			rest = nil
		case len(arg) > 1 && arg[0] == '-': // a lone - is an argument: standard input
			options = append(options, asFlag(arg))
			name, _, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
			if !hasValue && takesValue(name) && len(rest) > 0 {
				options = append(options, rest[0])
				rest = rest[1:]
			}
		case len(command.Commands) > 0: // a command is still expected
			sub := command.Command(arg)
			if sub == nil {
				return nil, usage.Errorf("there is no command %q%s",
					strings.Join(append(path[1:], arg), " "), nearest(command.Commands, arg))
			}
			path = append(path, sub.Name)
			command = sub
		default:
			arguments = append(arguments, arg)
		}
	}

	if slices.ContainsFunc(options, isHelp) {
		return append(path, "--help"), nil // the library would fail on an invalid flag that precedes it
	}
	if slices.Equal(path[1:], []string{"alert"}) {
		path = append(path, "list")
	} else if len(command.Commands) > 0 && command != app { // no subcommand was chosen
		return nil, usage.Errorf("hone %s needs one of the commands %s",
			path[1], humanize.List(names(command.Commands)))
	}

	out := append(path, options...)
	if len(arguments) > 0 {
		out = append(append(out, "--"), arguments...)
	}
	return out, nil
}

// asFlag gives a word such as -5 a second dash, so that the library reports an unknown flag. The library would take it
// for an argument, which would then precede the real ones.
func asFlag(word string) string {
	first, _ := utf8.DecodeRuneInString(word[1:])
	if first == '-' || unicode.IsLetter(first) {
		return word
	}
	return "-" + word
}

func isHelp(option string) bool { return option == "--help" || option == "-help" || option == "-h" }

// names returns the names of the commands that are not hidden.
func names(commands []*cli.Command) []string {
	var out []string
	for _, c := range commands {
		if !c.Hidden {
			out = append(out, c.Name)
		}
	}
	return out
}

// LookupFlag reports whether the named flag takes a value, and whether it exists.
func LookupFlag(flags []cli.Flag, name string) (takesValue, ok bool) {
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			d, documented := f.(cli.DocGenerationFlag)
			return documented && d.TakesValue(), true
		}
	}
	return false, false
}

func allFlags(commands []*cli.Command) []cli.Flag {
	var out []cli.Flag
	for _, c := range commands {
		out = slices.Concat(out, c.Flags, allFlags(c.Commands))
	}
	return out
}

// nearest returns a suggestion for a mistyped command.
func nearest(commands []*cli.Command, name string) string {
	if near := humanize.Nearest(name, names(commands)); near != "" {
		return fmt.Sprintf(". Did you mean %q?", near)
	}
	return " (" + spec.Suggest(name, names(commands)) + ")"
}
