package integration

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	honecli "hone/cmd/cli"
)

// TestCLIPage checks that docs/cli.md matches the help of every command.
func TestCLIPage(t *testing.T) {
	const page = "../../docs/cli.md"
	want := cliPage()
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("docs/cli.md is outdated (%v). Regenerate it and review the diff:\n\tgo test ./tests/integration -run TestCLIPage -update", err)
	}
	readPage(t, "docs/cli.md") // applies the rules for all pages
}

// TestHelpIsShort checks that the root help lists at most 15 commands, and says where the others are.
func TestHelpIsShort(t *testing.T) {
	commandLine := regexp.MustCompile(`(?m)^   ([a-z]+) `)
	for _, args := range [][]string{{}, {"--help"}, {"help"}} {
		code, help, _ := hone(t, "", args...)
		_, section, _ := strings.Cut(help, "COMMANDS:")

		var listed []string
		for _, match := range commandLine.FindAllStringSubmatch(section, -1) {
			listed = append(listed, match[1])
		}
		if code != 0 || len(listed) < 2 || len(listed) > 15 {
			t.Fatalf("hone %q: exit code %d, and %d commands:\n%s", args, code, len(listed), help)
		}
		if !slices.Equal(listed[:2], []string{"demo", "init"}) || !slices.Contains(listed, "policy") {
			t.Errorf("hone %q lists %q, want demo and init first, and policy", args, listed)
		}
		if !strings.Contains(section, "hone help all") {
			t.Errorf("hone %q does not say where the other commands are:\n%s", args, help)
		}
	}
}

// TestEveryCommandIsOffered checks that completion and the suggestions for typos know every command, including those
// that the root help omits.
func TestEveryCommandIsOffered(t *testing.T) {
	_, completions, _ := hone(t, "", "completion", "words", "--", "")
	for _, g := range honecli.CommandGroups() {
		for _, c := range g.Commands {
			if !slices.Contains(strings.Fields(completions), c.Name) {
				t.Errorf("completion does not offer %s", c.Name)
			}

			typo := c.Name + "x"
			_, _, stderr := hone(t, "", typo)
			if !strings.Contains(stderr, fmt.Sprintf("Did you mean %q?", c.Name)) {
				t.Errorf("hone %s does not suggest %s: %s", typo, c.Name, stderr)
			}
		}
	}
}

// TestHelpIsGrouped checks that `hone help all` lists every command under its group, in order.
func TestHelpIsGrouped(t *testing.T) {
	_, rest, _ := hone(t, "", "help", "all")
	for _, g := range honecli.CommandGroups() {
		lines := []string{"\n  " + g.Title + ":"}
		for _, c := range g.Commands {
			lines = append(lines, "\n   "+c.Name+" ")
		}
		for _, line := range lines {
			var found bool
			if _, rest, found = strings.Cut(rest, line); !found {
				t.Fatalf("%q is missing or out of order", line)
			}
		}
	}
}

func cliPage() string {
	app := honecli.NewApp(nil, io.Discard, io.Discard)
	var b strings.Builder
	b.WriteString("<!-- Generated from the commands' help: go test ./tests/integration -run TestCLIPage -update -->\n\n" +
		"# CLI reference\n\n" +
		"This page lists every command and flag of `hone`. `hone help COMMAND` prints the same text.\n" +
		"See [commands.md](commands.md) for output formats, exit codes and other conventions.\n\n" +
		"| group | command | summary |\n| --- | --- | --- |\n")

	for _, g := range honecli.CommandGroups() {
		title := g.Title
		for _, c := range g.Commands {
			fmt.Fprintf(&b, "| %s | [`hone %s`](#hone-%[2]s) | %s |\n", title, c.Name, markdown(c.Usage))
			title = ""
		}
	}

	b.WriteString("\n## Global flags\n\nThese flags may appear anywhere on the command line. " +
		"`--server` and `--stale` apply only to commands that contact a server.\n")
	writeFlagTable(&b, honecli.CommonFlags())

	for _, g := range honecli.CommandGroups() {
		fmt.Fprintf(&b, "\n## %s\n", g.Title)
		for _, c := range g.Commands {
			writeCommandReference(&b, "###", "hone", app.Command(c.Name))
		}
	}
	return b.String()
}

func writeCommandReference(b *strings.Builder, heading, parent string, c *cli.Command) {
	if c.Hidden || isAlias(c) {
		return
	}

	path := parent + " " + c.Name
	fmt.Fprintf(b, "\n%s %s\n\n%s.\n", heading, path, markdown(strings.ToUpper(c.Usage[:1])+c.Usage[1:]))
	if len(c.Commands) == 0 {
		fmt.Fprintf(b, "\nUsage: `%s`\n", strings.TrimSpace(path+" [flags] "+c.ArgsUsage))
	}

	writeDescription(b, c.Description)
	writeFlagTable(b, slices.DeleteFunc(slices.Clone(c.Flags), func(f cli.Flag) bool {
		_, global := honecli.LookupFlag(honecli.CommonFlags(), f.Names()[0])
		return global || !f.(cli.VisibleFlag).IsVisible()
	}))
	for _, sub := range c.Commands {
		writeCommandReference(b, heading+"#", path, sub)
	}
}

// writeDescription converts help text to Markdown. Indented lines are examples; their blocks are marked
// unchecked, so that TestPages does not run them.
func writeDescription(b *strings.Builder, text string) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		var prose, examples string
		for line := range strings.Lines(paragraph) {
			line = strings.TrimSuffix(line, "\n") + "\n"
			if example, ok := strings.CutPrefix(line, "   "); ok {
				examples += example
			} else {
				prose += markdown(line)
			}
		}

		if prose != "" {
			b.WriteString("\n" + prose)
		}
		if examples != "" {
			b.WriteString("\n<!-- unchecked: an example from the help -->\n```sh\n" + examples + "```\n")
		}
	}
}

// defaultNote matches the default that the flag library appends to a flag's description.
var defaultNote = regexp.MustCompile(` \(default: .*\)$`)

func writeFlagTable(b *strings.Builder, flags []cli.Flag) {
	if len(flags) == 0 {
		return
	}

	b.WriteString("\n| flag | description |\n| --- | --- |\n")
	for _, f := range flags {
		names, description, _ := strings.Cut(f.String(), "\t")
		names, _, _ = strings.Cut(names, " [ ") // the library repeats the names of a repeatable flag
		names = strings.Join(slices.DeleteFunc(strings.Split(names, ", "), func(name string) bool {
			alias, _, _ := strings.Cut(name, " ")
			return strings.HasPrefix(alias, "--") && alias != "--"+f.Names()[0]
		}), ", ")

		// The page must not depend on the machine that generates it.
		if s, ok := f.(*cli.StringFlag); ok && s.Name == "name" && s.Value != "" {
			description = defaultNote.ReplaceAllString(description, " (default: the hostname)")
		}
		fmt.Fprintf(b, "| `%s` | %s |\n", names, markdown(description))
	}
}

var (
	// codeSpan matches text that is already in backticks, and flag names.
	codeSpan        = regexp.MustCompile("`[^`]*`|--[a-z]+(-[a-z]+)*")
	markdownEscapes = strings.NewReplacer("*", `\*`, "|", `\|`, "<", `\<`, "$", `\$`, "~", `\~`)
)

// markdown escapes help text and formats flag names as code.
func markdown(text string) string {
	return codeSpan.ReplaceAllStringFunc(markdownEscapes.Replace(text), func(code string) string {
		return "`" + strings.Trim(code, "`") + "`"
	})
}
