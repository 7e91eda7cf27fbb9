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

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/server/sqlconsole"
)

// sqlInteractively runs the SQL shell on a terminal.
func sqlInteractively(ctx context.Context, cmd *cli.Command, in *os.File) error {
	client := cmdutil.NewClient(cmd)
	input := &interruptReader{in: in}
	screen := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{input, cmd.Writer}, "")
	history := openSQLHistory()
	defer history.close()

	screen.History = history

	runQuery := func(query string) (api.Table, error) {
		// Ctrl-C cancels the query, not the program, so the program's own handler is removed first.
		signal.Reset(os.Interrupt)
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
		defer stop()
		t, err := client.SQL(ctx, query, 0)
		if err != nil && ctx.Err() != nil {
			err = context.Canceled
		}
		return t, err
	}
	screen.AutoCompleteCallback = completer(func() []string { return sqlNames(runQuery) })

	shell := &sqlShell{
		out:   cmd.Writer,
		query: runQuery,
		readLine: func(prompt string) (string, error) {
			// The terminal is raw only while a line is edited, so that Ctrl-C raises a signal while a query runs.
			oldState, err := term.MakeRaw(int(in.Fd()))
			if err != nil {
				return "", err
			}
			defer func() { _ = term.Restore(int(in.Fd()), oldState) }()

			if width, height, err := term.GetSize(int(in.Fd())); err == nil && width > 0 {
				_ = screen.SetSize(width, height)
			}

			screen.SetPrompt(prompt)
			line, err := screen.ReadLine()
			if input.interrupted {
				input.interrupted = false
				return "", errDiscarded
			}
			if errors.Is(err, term.ErrPasteIndicator) { // a pasted line is valid input
				err = nil
			}
			return line, err
		},
	}

	return shell.run()
}

// interruptReader translates Ctrl-C into keys that clear and submit the line. term.Terminal would otherwise treat it as
// end of input.
type interruptReader struct {
	in          io.Reader
	interrupted bool
}

const (
	ctrlC         = 0x03
	clearLineKeys = "\x05\x15\r" // Ctrl-E, Ctrl-U, Enter: go to the end of the line, delete it, and submit it
)

func (k *interruptReader) Read(p []byte) (int, error) {
	// Leave room in p for the keys that replace a Ctrl-C. Input after a Ctrl-C is dropped.
	n, err := k.in.Read(p[:max(1, len(p)-len(clearLineKeys))])
	if pos := bytes.IndexByte(p[:n], ctrlC); pos >= 0 {
		k.interrupted = true
		return copy(p[pos:], clearLineKeys) + pos, err
	}
	return n, err
}

// sqlHistory is the shell's input history, including earlier sessions.
type sqlHistory struct {
	lines []string
	file  *os.File
}

// maxHistory is the number of lines that remain when the history's file is trimmed, which happens once it has more
// than twice as many.
const maxHistory = 1000

// openSQLHistory loads the history from the XDG state directory. Without that directory, the history is kept in
// memory only.
func openSQLHistory() *sqlHistory {
	h := &sqlHistory{}
	dir := os.Getenv("XDG_STATE_HOME")
	if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return h
		}
		dir = filepath.Join(home, ".local", "state")
	}

	name := filepath.Join(dir, "hone", "sql_history")
	if text, err := os.ReadFile(name); err == nil {
		h.lines = strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
		if len(h.lines) > 2*maxHistory {
			h.lines = h.lines[len(h.lines)-maxHistory:]
			_ = os.WriteFile(name, []byte(strings.Join(h.lines, "\n")+"\n"), 0o600)
		}
	}

	if os.MkdirAll(filepath.Dir(name), 0o700) == nil {
		h.file, _ = os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	}
	return h
}

// Add implements term.History.
func (h *sqlHistory) Add(line string) {
	if strings.TrimSpace(line) == "" || (len(h.lines) > 0 && h.lines[len(h.lines)-1] == line) {
		return
	}
	h.lines = append(h.lines, line)
	if h.file != nil {
		_, _ = h.file.WriteString(line + "\n")
	}
}

// Len implements term.History.
func (h *sqlHistory) Len() int { return len(h.lines) }

// At implements term.History. Index 0 is the most recent line.
func (h *sqlHistory) At(i int) string { return h.lines[len(h.lines)-1-i] }

func (h *sqlHistory) close() {
	if h.file != nil {
		_ = h.file.Close()
	}
}

// sqlNames returns the table and column names for tab completion, ignoring query errors.
func sqlNames(runQuery func(query string) (api.Table, error)) (names []string) {
	for _, query := range []string{sqlconsole.TablesQuery, queries.Text("columnNames")} {
		t, err := runQuery(query)
		if err != nil {
			continue
		}
		for _, row := range t.Rows {
			if name, ok := row[0].(string); ok {
				names = append(names, name)
			}
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// completer returns a callback that completes the word before the cursor to the longest common prefix of the
// matching names. It fetches the names on the first Tab. The callback returns the new line and cursor position, and
// whether it has handled the key.
func completer(names func() []string) func(line string, pos int, key rune) (string, int, bool) {
	var known []string
	return func(line string, pos int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		if known == nil {
			known = names()
		}

		inName := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_' || r == '.' }
		begin := len(strings.TrimRightFunc(line[:pos], inName))

		word := line[begin:pos]

		// Narrow common down to the prefix that all names which start with word share.
		common := ""
		for _, name := range known {
			switch {
			case len(name) < len(word) || !strings.EqualFold(name[:len(word)], word):
				continue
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
			return line, pos, true
		}
		return line[:begin] + common + line[pos:], begin + len(common), true
	}
}
