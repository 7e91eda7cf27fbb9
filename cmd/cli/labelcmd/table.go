package labelcmd

import (
	"context"
	"os"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/labelling"
	"hone/dataset/files/tablefile"
)

// readTable returns the answers in the rows that have a label.
func readTable(
	ctx context.Context, cmd *cli.Command, _ *api.LabelRequest, file string,
) (answers []labelling.Answer, _ error) {
	table, err := tablefile.OpenTableFile(ctx, file, tablefile.ReadOptions{
		Sheet: cmd.String("sheet"),
		Keep:  tablefile.MissingMarkers[1:], // all markers but the empty cell, because None and NA may be classes
	})
	if err != nil {
		return nil, err
	}
	defer table.Close()
	cmdutil.WriteLines(cmd.ErrWriter, table.NotesOf(nil))

	var savedAt time.Time // unknown for a pattern of several files
	if info, err := os.Stat(file); err == nil {
		savedAt = info.ModTime()
	}

	rows, err := table.Pairs(ctx, "example", "label")
	author := cmdutil.AuditInfo(cmd).Author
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
