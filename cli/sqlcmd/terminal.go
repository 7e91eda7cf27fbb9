package sqlcmd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/server/sqlconsole"
)

// sqlInteractively runs the SQL shell on a terminal.
func sqlInteractively(c *cli.Context, in *os.File) error {
	server := cmdutil.NewClient(c)
	keys := &keyboard{in: in}
	screen := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{keys, c.App.Writer}, "")
	past := openSQLHistory()
	defer past.close()
	screen.History = past
	ask := func(query string) (api.Table, error) {
		// Ctrl-C cancels the query, not the program.
		signal.Reset(os.Interrupt)
		ctx, done := signal.NotifyContext(c.Context, os.Interrupt)
		defer done()
		t, err := server.SQL(ctx, query, atLeast(ctx, c))
		if err != nil && ctx.Err() != nil {
			err = context.Canceled
		}
		return t, err
	}
	screen.AutoCompleteCallback = completing(func() []string { return sqlNames(ask) })
	shell := &sqlShell{out: c.App.Writer, ask: ask, line: func(prompt string) (string, error) {
		as, err := term.MakeRaw(int(in.Fd()))
		if err != nil {
			return "", err
		}
		defer func() { _ = term.Restore(int(in.Fd()), as) }()
		if width, height, err := term.GetSize(int(in.Fd())); err == nil && width > 0 {
			_ = screen.SetSize(width, height)
		}
		screen.SetPrompt(prompt)
		line, err := screen.ReadLine()
		if keys.dropped {
			keys.dropped = false
			return "", errDropped
		}
		if errors.Is(err, term.ErrPasteIndicator) {
			err = nil
		}
		return line, err
	}}
	return shell.run()
}

// keyboard translates Ctrl-C into keys that clear and submit the line. term.Terminal would otherwise treat it as
// end of input.
type keyboard struct {
	in      io.Reader
	dropped bool
}

const (
	ctrlC    = 0x03
	emptying = "\x05\x15\r" // to the end of the line, delete what is before it, enter
)

func (k *keyboard) Read(p []byte) (int, error) {
	n, err := k.in.Read(p[:max(1, len(p)-len(emptying))])
	if at := bytes.IndexByte(p[:n], ctrlC); at >= 0 {
		k.dropped = true
		return copy(p[at:], emptying) + at, err
	}
	return n, err
}

// sqlHistory is the shell's input history, including earlier sessions.
type sqlHistory struct {
	lines []string
	file  *os.File
}

// maxHistory is the number of lines kept from earlier sessions.
const maxHistory = 1000

// openSQLHistory loads the history from the XDG state directory. Without that directory, the history is kept in
// memory only.
func openSQLHistory() *sqlHistory {
	p := &sqlHistory{}
	dir := os.Getenv("XDG_STATE_HOME")
	if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return p
		}
		dir = filepath.Join(home, ".local", "state")
	}
	name := filepath.Join(dir, "hone", "sql_history")
	if text, err := os.ReadFile(name); err == nil {
		p.lines = slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" })
		if len(p.lines) > 2*maxHistory {
			p.lines = p.lines[len(p.lines)-maxHistory:]
			_ = os.WriteFile(name, []byte(strings.Join(p.lines, "\n")+"\n"), 0o600)
		}
	}
	if os.MkdirAll(filepath.Dir(name), 0o700) == nil {
		p.file, _ = os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	}
	return p
}

// Add implements term.History.
func (p *sqlHistory) Add(line string) {
	if strings.TrimSpace(line) == "" || len(p.lines) > 0 && p.lines[len(p.lines)-1] == line {
		return
	}
	p.lines = append(p.lines, line)
	if p.file != nil {
		_, _ = p.file.WriteString(line + "\n")
	}
}

// Len implements term.History.
func (p *sqlHistory) Len() int { return len(p.lines) }

// At implements term.History. Index 0 is the most recent line.
func (p *sqlHistory) At(i int) string { return p.lines[len(p.lines)-1-i] }

func (p *sqlHistory) close() {
	if p.file != nil {
		_ = p.file.Close()
	}
}

// sqlNames returns the table and column names for tab completion, ignoring query errors.
func sqlNames(ask func(query string) (api.Table, error)) (all []string) {
	for _, query := range []string{sqlconsole.TablesQuery, "SELECT DISTINCT column_name, NULL FROM duckdb_columns() WHERE NOT starts_with(column_name, '_')"} {
		t, err := ask(query)
		if err != nil {
			continue
		}
		for _, row := range t.Rows {
			if name, ok := row[0].(string); ok {
				all = append(all, name)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// completing returns a callback that completes the word before the cursor to the longest common prefix of the
// matching names. It fetches the names on the first Tab.
func completing(names func() []string) func(line string, at int, key rune) (string, int, bool) {
	var known []string
	return func(line string, at int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		if known == nil {
			known = names()
		}
		begin := strings.LastIndexFunc(line[:at], func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '.'
		}) + 1
		word, common := line[begin:at], ""
		for _, name := range known {
			switch {
			case len(name) < len(word) || !strings.EqualFold(name[:len(word)], word):
			case common == "":
				common = name
			default:
				n := len(word)
				for n < len(common) && n < len(name) && common[n] == name[n] {
					n++
				}
				common = common[:n]
			}
		}
		if word == "" || common == "" {
			return line, at, true
		}
		return line[:begin] + common + line[at:], begin + len(common), true
	}
}
