package integration

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	honecli "hone/cmd/cli"
	"hone/tests/long"
	"hone/tests/released"
)

// release has the tests of package released write down what this build promises.
var release = flag.Bool("release", false, "write down what this build promises")

const promises = "../../tests/released/testdata"

// values are an example of each kind of flag.
var values = map[string]string{"bool": "", "string": "x", "strings": "x", "int": "7", "float": "0.5", "duration": "90s"}

func kindOf(f cli.Flag) string {
	switch f.(type) {
	case *cli.BoolFlag:
		return "bool"
	case *cli.StringSliceFlag:
		return "strings"
	case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag, *cli.Uint64Flag:
		return "int"
	case *cli.FloatFlag:
		return "float"
	case *cli.DurationFlag:
		return "duration"
	case *cli.StringFlag:
		return "string"
	}
	panic(fmt.Sprintf("--%s is a %T: add that type to kindOf and values", f.Names()[0], f))
}

// offered are the commands and flags of this build, as lines of flags.tsv: a command, its
// flag, and what the flag takes. A command has a line without a flag as well.
func offered() (lines []string) {
	add := func(command string, flags []cli.Flag) {
		lines = append(lines, command)
		for _, f := range flags {
			for _, name := range f.Names() {
				if name != "help" && name != "h" { // the library's own
					lines = append(lines, command+"\t"+name+"\t"+kindOf(f))
				}
			}
		}
	}

	var walk func(path string, all []*cli.Command)
	walk = func(path string, all []*cli.Command) {
		for _, c := range all {
			here := strings.TrimSpace(path + " " + c.Name)
			add(here, c.Flags)
			walk(here, c.Commands)
		}
	}

	app := honecli.NewApp(nil, io.Discard, io.Discard)
	add("", app.Flags)
	walk("", app.Commands)
	return lines
}

// hasUpgradeStep reports whether the first section of docs/upgrading.md, which is that of the next release, has a name at
// the end of a text in code font.
func hasUpgradeStep(t *testing.T, name string) bool {
	page, err := os.ReadFile("../../docs/upgrading.md")
	noError(t, err)
	return strings.Contains(strings.Split(string(page), "\n## ")[1], name+"`")
}

// Scripts call what the latest release offered: each of its commands is there, and each of their flags takes what it
// took, unless the upgrade has a step for that.
func TestReleasedFlags(t *testing.T) {
	long.Medium(t)
	promised := strings.Split(strings.TrimSuffix(released.Flags, "\n"), "\n")
	if len(promised) < 500 {
		t.Fatalf("only %d lines are promised", len(promised))
	}

	for _, line := range promised {
		command, rest, _ := strings.Cut(line, "\t")
		name, kind, _ := strings.Cut(rest, "\t")
		gone := "hone " + command
		hasCommand := stillParses(command, "", "") == nil
		if hasCommand {
			gone = "--" + name
		}
		if err := stillParses(command, name, kind); err != nil && !hasUpgradeStep(t, gone) {
			t.Errorf("hone %s: %v. Keep it or, if users gain, name it in docs/upgrading.md", command, err)
		}
	}

	if *release && !t.Failed() {
		all := slices.Compact(slices.Sorted(slices.Values(offered())))
		if err := os.WriteFile(filepath.Join(promises, "flags.tsv"), []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// stillParses reads the command line `hone COMMAND --NAME VALUE argument` as far as the
// flag, and runs nothing. Without a name the command need only be there.
func stillParses(command, name, kind string) error {
	cmd := honecli.NewApp(nil, io.Discard, io.Discard)
	for word := range strings.FieldsSeq(command) {
		cmd = cmd.Command(word)
		if cmd == nil {
			return fmt.Errorf("the command is gone")
		}
	}

	if name == "" {
		return nil
	}
	i := slices.IndexFunc(cmd.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
	if i < 0 {
		return fmt.Errorf("--%s is gone", name)
	}

	line := []string{"--" + name, values[kind], "argument"}
	if kind == "bool" {
		line = slices.Delete(line, 1, 2)
	}

	// Before follows the parsing, and precedes the flag's action, which may reject the example's value.
	errParsed := errors.New("parsed")
	parser := &cli.Command{
		Flags:     cmd.Flags[i : i+1],
		Writer:    io.Discard,
		ErrWriter: io.Discard,
		Before:    func(ctx context.Context, _ *cli.Command) (context.Context, error) { return ctx, errParsed },
	}
	if err := parser.Run(context.Background(), append([]string{"hone"}, line...)); !errors.Is(err, errParsed) {
		return fmt.Errorf("--%s took a value like %q, and refuses it: %w", name, values[kind], err)
	}
	if parser.NArg() != 1 {
		return fmt.Errorf("--%s takes %d words after it, and took another number", name, len(line)-1-parser.NArg())
	}
	return nil
}
