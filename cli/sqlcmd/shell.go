package sqlcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"hone/api"
	"hone/server/sqlconsole"
	"hone/spec"
)

// sqlShell is an interactive SQL shell (REPL).
type sqlShell struct {
	// line prompts for a line. It returns [io.EOF] at the end of input, and errDropped after Ctrl-C.
	line func(prompt string) (string, error)
	// ask runs a query on the server. The user can cancel it.
	ask func(query string) (api.Table, error)
	out io.Writer
}

// errDropped means that the user discarded the current input.
var errDropped = errors.New("dropped")

const (
	sqlPrompt = "hone> "
	sqlMore   = "   -> "
	sqlHelp   = `Type a query, over several lines if you like, and a semicolon at its end.
\d        all tables, and what they hold
\d TABLE  its columns
\q        leave, as Ctrl-D does
Tab completes names, the arrows bring back what was typed. Ctrl-C drops a query, also one that runs.
`
)

// run reads and executes input until it ends. Query errors are printed and do not stop the shell.
func (s *sqlShell) run() error {
	fmt.Fprintln(s.out, `Ask in SQL, with a semicolon at the end. \d lists the tables, \h helps, \q leaves.`)
	typed := ""
	for {
		prompt := sqlPrompt
		if typed != "" {
			prompt = sqlMore
		}
		line, err := s.line(prompt)
		switch {
		case errors.Is(err, errDropped):
			typed = ""
			continue
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		said := strings.TrimSuffix(strings.TrimSpace(line), ";")
		if said == `\q` || typed == "" && (said == "exit" || said == "quit") { // \q also works in the middle of an unterminated query
			return nil
		}
		if typed == "" && said == "help" {
			said = `\h`
		}
		if command, ok := strings.CutPrefix(said, `\`); ok && typed == "" {
			s.command(command)
			continue
		}
		typed = strings.TrimLeft(typed+"\n"+line, "\n \t")
		if query, ended := strings.CutSuffix(strings.TrimRight(typed, " \t\n"), ";"); ended {
			typed = ""
			s.answer(query)
		}
	}
}

// command executes a backslash command.
func (s *sqlShell) command(text string) {
	name, rest, _ := strings.Cut(strings.TrimSpace(text), " ")
	rest = strings.TrimSpace(rest)
	switch {
	case name == "d" && rest == "":
		s.answer(sqlconsole.TablesQuery)
	case name == "d":
		s.columns(rest)
	default:
		fmt.Fprint(s.out, sqlHelp)
	}
}

// columns lists a table's columns. The space may be omitted if only one space has a table of that name.
func (s *sqlShell) columns(table string) {
	t, err := s.ask(sqlconsole.ColumnsQuery(table))
	if err != nil || len(t.Rows) > 0 {
		s.print(t, err)
		return
	}
	all, err := s.ask(sqlconsole.TablesQuery)
	if err != nil {
		s.print(all, err)
		return
	}
	var names, ofSpaces []string
	for _, row := range all.Rows {
		name := fmt.Sprint(row[0])
		if _, of, _ := strings.Cut(name, "."); strings.EqualFold(of, table) {
			ofSpaces = append(ofSpaces, name)
		}
		names = append(names, name)
	}
	switch len(ofSpaces) {
	case 0:
		fmt.Fprintf(s.out, "there is no table %q; %s\n", table, cmp.Or(spec.Suggest(table, names), `\d lists them`))
	case 1:
		fmt.Fprintf(s.out, "%s:\n", ofSpaces[0])
		s.answer(sqlconsole.ColumnsQuery(ofSpaces[0]))
	default:
		fmt.Fprintf(s.out, "each space has a table %q: %s\n", table, strings.Join(ofSpaces, ", "))
	}
}

// answer runs a query and prints its result.
func (s *sqlShell) answer(query string) {
	if strings.TrimSpace(query) != "" {
		s.print(s.ask(query))
	}
}

func (s *sqlShell) print(t api.Table, err error) {
	switch {
	case errors.Is(err, context.Canceled):
		fmt.Fprintln(s.out, "dropped")
	case err != nil:
		fmt.Fprintln(s.out, err)
	case len(t.Rows) == 0:
		fmt.Fprintln(s.out, "no rows")
	default:
		writeAnswer(s.out, &t)
		if t.Truncated {
			fmt.Fprintf(s.out, "and more than these %d rows: aggregate, or get all by hone sql --output csv\n", len(t.Rows))
		}
	}
}
