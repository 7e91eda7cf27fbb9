package sqlcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
)

// showObjects prints all rows of a query as JSON or YAML. first is its result up to the server's row limit. Nothing is
// printed before the last row has arrived, because the first rows of YAML look like a whole document.
func showObjects(ctx context.Context, cmd *cli.Command, query string, first *api.Table) error {
	objects := newObjectList(first.Columns)
	if first.Truncated {
		rows, err := cmdutil.NewClient(cmd).SQLRows(ctx, query, 0, api.NDJSON)
		if err != nil {
			return err
		}
		defer rows.Close()
		if err := objects.addLines(rows); err != nil {
			return fmt.Errorf("the result is incomplete: %w", err)
		}
	} else if err := objects.addRows(first.Rows); err != nil {
		return err
	}

	if cmd.String("output") == cmdutil.OutputYAML {
		return humanize.WriteYAML(cmd.Writer, json.RawMessage(objects.finish()))
	}
	_, err := cmd.Writer.Write(objects.finish())
	return err
}

// objectList builds a JSON array of objects by hand, because encoding/json would sort the keys of a map.
type objectList struct {
	keys [][]byte
	text bytes.Buffer
}

// newObjectList gives duplicate column names a numeric suffix.
func newObjectList(columns []string) *objectList {
	l := &objectList{}
	taken := map[string]bool{}
	for _, column := range columns {
		name := column
		for n := 2; taken[name]; n++ {
			name = fmt.Sprintf("%s_%d", column, n)
		}
		taken[name] = true
		key, _ := json.Marshal(name) // a string always encodes
		l.keys = append(l.keys, key)
	}
	return l
}

func (l *objectList) addRows(rows [][]any) error {
	for _, row := range rows {
		if len(row) != len(l.keys) {
			return fmt.Errorf("a row has %d values for %d columns", len(row), len(l.keys))
		}

		separator := ","
		if l.text.Len() == 0 {
			separator = "["
		}
		l.text.WriteString(separator + "\n  {")
		for i, cell := range row {
			value, err := json.Marshal(cell)
			if err != nil {
				return err
			}
			if i > 0 {
				l.text.WriteByte(',')
			}
			fmt.Fprintf(&l.text, "%s:%s", l.keys[i], value)
		}
		l.text.WriteByte('}')
	}
	return nil
}

// addLines adds the rows of NDJSON. It takes the values by position, since the server renames duplicates differently.
func (l *objectList) addLines(lines io.Reader) error {
	decoder := json.NewDecoder(lines)
	decoder.UseNumber()
	var row []any
	for {
		token, err := decoder.Token()
		switch {
		case errors.Is(err, io.EOF) && row == nil:
			return nil
		case err != nil, token == json.Delim('{'):
		case token == json.Delim('}'):
			err = l.addRows([][]any{row})
			row = nil
		default: // a key
			row = append(row, nil)
			err = decoder.Decode(&row[len(row)-1])
		}
		if err != nil {
			return err
		}
	}
}

func (l *objectList) finish() []byte {
	if l.text.Len() == 0 {
		return []byte("[]\n")
	}
	return append(l.text.Bytes(), "\n]\n"...)
}
