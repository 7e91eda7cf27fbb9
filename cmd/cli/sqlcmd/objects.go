package sqlcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
)

// showObjects prints all rows of a query as JSON or YAML. first is its result up to the server's row limit. Nothing is
// printed before the last row has arrived, because the first rows of YAML look like a whole document.
func showObjects(ctx context.Context, cmd *cli.Command, query string, first *api.Table) (err error) {
	var objects bytes.Buffer
	if first.Truncated {
		err = writeAllObjects(ctx, cmd, &objects, query)
	} else {
		err = writeObjects(&objects, first)
	}
	if err != nil {
		return err
	}

	if cmd.String("output") == cmdutil.OutputYAML {
		return humanize.WriteYAML(cmd.Writer, json.RawMessage(objects.Bytes()))
	}
	_, err = objects.WriteTo(cmd.Writer)
	return err
}

// writeAllObjects runs a query again without the row limit, and writes its lines of NDJSON as a JSON array.
func writeAllObjects(ctx context.Context, cmd *cli.Command, w *bytes.Buffer, query string) error {
	rows, err := cmdutil.NewClient(cmd).SQLRows(ctx, query, 0, api.NDJSON)
	if err != nil {
		return err
	}
	defer rows.Close()

	w.WriteByte('[')
	decoder := json.NewDecoder(rows)
	for separator := ""; ; separator = "," {
		var object json.RawMessage
		if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("the result is incomplete: %w", err)
		}
		fmt.Fprintf(w, "%s\n  %s", separator, object)
	}
	w.WriteString("\n]\n")
	return nil
}

// writeObjects writes a JSON array of objects, keeping the column order. Duplicate column names get a numeric
// suffix.
func writeObjects(w io.Writer, t *api.Table) error {
	// The objects are written by hand, because encoding/json would sort the keys of a map.
	keys := make([]string, len(t.Columns))
	taken := map[string]bool{}
	for i, column := range t.Columns {
		name := column
		for n := 2; taken[name]; n++ {
			name = fmt.Sprintf("%s_%d", column, n)
		}
		taken[name] = true
		key, _ := json.Marshal(name) // a string always encodes
		keys[i] = string(key)
	}

	var objects []string
	for _, row := range t.Rows {
		members := make([]string, len(keys))
		for i, key := range keys {
			var cell any
			if i < len(row) {
				cell = row[i]
			}
			value, err := json.Marshal(cell)
			if err != nil {
				return err
			}
			members[i] = key + ":" + string(value)
		}
		objects = append(objects, "\n  {"+strings.Join(members, ",")+"}")
	}

	_, err := fmt.Fprintf(w, "[%s]\n", humanize.Optional("%s\n", strings.Join(objects, ",")))
	return err
}
