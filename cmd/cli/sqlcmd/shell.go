package sqlcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/server/sqlconsole"
)

// sqlShell is an interactive SQL shell (REPL).
type sqlShell struct {
	// readLine prompts for a line. It returns [io.EOF] at the end of input, and errDiscarded after Ctrl-C.
	readLine func(prompt string) (string, error)
	// query runs a query on the server. The user can cancel it.
	query func(query string) (api.Table, error)
	out   io.Writer
}

// errDiscarded means that the user discarded the current input.
var errDiscarded = errors.New("dropped")

const (
	sqlPrompt       = "hone> "
	sqlContinuation = "   -> "
	sqlHelp         = `Type a query, over several lines if you like, and a semicolon at its end.
\d        all tables, and what they hold
\d TABLE  its columns
\q        leave, as Ctrl-D does
Tab completes names, the arrows bring back what was typed. Ctrl-C drops a query, also one that runs.
`
)

// run reads and executes input until it ends. Query errors are printed and do not stop the shell.
func (s *sqlShell) run() error {
	fmt.Fprintln(s.out, `Ask in SQL, with a semicolon at the end. \d lists the tables, \h helps, \q leaves.`)
	pending := "" // the lines of a query whose semicolon has not been typed yet
	for {
		prompt := sqlPrompt
		if pending != "" {
			prompt = sqlContinuation
		}

		line, err := s.readLine(prompt)
		switch {
		case errors.Is(err, errDiscarded):
			pending = ""
			continue
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}

		input := strings.TrimSuffix(strings.TrimSpace(line), ";")

		// \q also works in the middle of an unterminated query.
		if input == `\q` || (pending == "" && (input == "exit" || input == "quit")) {
			return nil
		}
		if pending == "" && input == "help" {
			input = `\h`
		}
		if command, ok := strings.CutPrefix(input, `\`); ok && pending == "" {
			s.command(command)
			continue
		}

		pending = strings.TrimLeft(pending+"\n"+line, "\n \t")
		if query, ended := strings.CutSuffix(strings.TrimRight(pending, " \t\n"), ";"); ended {
			pending = ""
			s.execute(query)
		}
	}
}

// command executes a backslash command.
func (s *sqlShell) command(text string) {
	name, rest, _ := strings.Cut(strings.TrimSpace(text), " ")
	rest = strings.TrimSpace(rest)
	switch {
	case name == "d" && rest == "":
		s.execute(sqlconsole.TablesQuery)
	case name == "d":
		s.columns(rest)
	default:
		fmt.Fprint(s.out, sqlHelp)
	}
}

// columns lists a table's columns. A space's tables are named SPACE.TABLE, and the space may be omitted if only one has
// a table of that name.
func (s *sqlShell) columns(table string) {
	result, err := s.query(sqlconsole.ColumnsQuery(table))
	if err != nil || len(result.Rows) > 0 {
		s.print(result, err)
		return
	}

	// No table has exactly that name, so look for it in each space.
	tables, err := s.query(sqlconsole.TablesQuery)
	if err != nil {
		s.print(tables, err)
		return
	}

	var names, qualified []string
	for _, row := range tables.Rows {
		name := fmt.Sprint(row[0])
		if _, unqualified, _ := strings.Cut(name, "."); strings.EqualFold(unqualified, table) {
			qualified = append(qualified, name)
		}
		names = append(names, name)
	}

	switch len(qualified) {
	case 0:
		fmt.Fprintf(s.out, "there is no table %q; %s\n", table, cmp.Or(spec.Suggest(table, names), `\d lists them`))
	case 1:
		fmt.Fprintf(s.out, "%s:\n", qualified[0])
		s.execute(sqlconsole.ColumnsQuery(qualified[0]))
	default:
		fmt.Fprintf(s.out, "each space has a table %q: %s\n", table, humanize.List(qualified))
	}
}

// execute runs a query and prints its result.
func (s *sqlShell) execute(query string) {
	if strings.TrimSpace(query) != "" {
		s.print(s.query(query))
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
		writeResult(s.out, &t)
		if t.Truncated {
			fmt.Fprintf(s.out, "and more than these %d rows: aggregate, or get all by hone sql --output csv\n",
				len(t.Rows))
		}
	}
}
