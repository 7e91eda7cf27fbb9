package labelcmd

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
)

// Label Studio makes a new task of each entry that it imports. The server therefore remembers which examples have one.

// examplesToExport returns the names of a request's examples that have no label. With onlyNew, it leaves out, and counts,
// those that have a task.
func examplesToExport(request *api.LabelRequest, onlyNew bool) (names []string, withTask int) {
	for _, item := range request.Examples {
		switch {
		case item.At != "": // the time of its label
		case onlyNew && item.HasTask:
			withTask++
		default:
			names = append(names, item.Example)
		}
	}
	return names, withTask
}

// exportAndRecord tells the server of an export once its files are written. A token that may only read can still export.
func exportAndRecord(ctx context.Context, cmd *cli.Command, request *api.LabelRequest, file string) error {
	names, err := Export(ctx, cmd, request, file)
	if err != nil {
		return err
	}

	exporter := cmp.Or(api.DefaultAuthor(), "an export")
	err = cmdutil.NewClient(cmd).RecordExport(ctx, request.Space, exporter, names, hasExtension(file, ".json"))
	if err != nil {
		cmdutil.Notef(cmd, "Warning: the server has not recorded this export, so the next one repeats these examples, "+
			"and their files may expire before their labels arrive: %v", err)
	}
	return nil
}
