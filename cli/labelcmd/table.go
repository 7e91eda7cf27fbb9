package labelcmd

import (
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/dataio/labelling"
	"hone/dataio/tablefile"
)

// readTable returns the answers in the rows that have a label.
func readTable(c *cli.Context, _ *api.LabelRequest, file string) (answers []labelling.Answer, _ error) {
	table, err := tablefile.OpenTableFile(c.Context, file, tablefile.ReadOptions{
		Sheet: c.String("sheet"),
		Keep:  tablefile.MissingMarkers[1:], // all markers but the empty cell, because None and NA may be classes
	})
	if err != nil {
		return nil, err
	}
	defer table.Close()
	cmdutil.WriteLines(c.App.ErrWriter, table.NotesOf(nil))

	var savedAt time.Time // unknown for a pattern of several files
	if info, err := os.Stat(file); err == nil {
		savedAt = info.ModTime()
	}

	rows, err := table.Pairs(c.Context, "example", "label")
	author := cmdutil.AuditInfo(c).Author
	for i, row := range rows {
		example := row[0]
		class := row[1]
		if class != "" {
			answers = append(answers, labelling.Answer{
				Label:    api.Label{Example: example, Class: class},
				Author:   author,
				Position: table.Position(int64(i + 1)),
				GivenAt:  savedAt,
			})
		}
	}
	return answers, err
}
