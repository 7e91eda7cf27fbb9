package labelcmd

import (
	"context"
	"io"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/queuename"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Command returns `hone label`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "label",
		Usage: "label the real examples that a night or a training job asks for",
		Commands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "list the label requests and queues",
				Description: "Example:\n   hone label list",
				Action:      cmdutil.NoArgs(list),
			},
			{
				Name:      "export",
				Usage:     "write the unlabelled examples as CSV or as Label Studio tasks, or the finished labels",
				ArgsUsage: "[REQUEST] FILE",
				Description: `FILE ends in .csv, or in .json for Label Studio, whose configuration is written as .xml.
A dataset's queue is exported newest first, with its examples' files in a folder beside FILE.
For Label Studio, these are converted to what the web UI shows, and each example is exported only once.
A detector's tasks have its boxes as predictions. See docs/labelling.md.

Examples:
   hone label export labels.csv
   hone label export --finished done.csv
   hone label export tasks.json --tool polygon`,
				Flags: []cli.Flag{
					flags.Bool("finished", "write the examples that have a label, of REQUEST or of all requests"),
					flags.OptionalString("tool", "Label Studio's `TOOL`: choices, rectangle, polygon or brush",
						"rectangle if the request asks for boxes, else choices"),
					flags.StringWithDefault("url-prefix", "/data/local-files/?d=",
						"the `TEXT` before a name in an image's URL"),
					flags.Bool("again", "also write the tasks of earlier exports, as for a lost file or a new project"),
				},
				Action: onRequest(exportAndRecord, false /* expired */),
			},
			{
				Name:      "import",
				Usage:     "record the labels in a table, or in Label Studio's JSON export",
				ArgsUsage: "[REQUEST] FILE",
				Description: `A table has the columns example and label. A label is a class, "none of these", or blank.
An answer that disagrees with another is left out. The others are recorded, and the command fails.

Example:
   hone label import labels.csv`,
				Flags: []cli.Flag{
					cmdutil.AuthorFlag(),
					flags.Bool("overrule",
						"replace stored labels without asking, even those of other authors; corrections stay"),
					flags.OptionalString("sheet", "the `NAME` of a workbook's sheet", "the first sheet"),
				},
				Action: onRequest(importFile, true /* expired */),
			},
		},
	}
}

// onRequest returns an action that takes [REQUEST] FILE. With expired, a queue also has its expired requests.
func onRequest(
	action func(ctx context.Context, cmd *cli.Command, r *api.LabelRequest, file string) error, expired bool,
) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		name := ""
		if cmd.NArg() != 1 {
			if _, err := cmdutil.Arguments(cmd, "REQUEST", "FILE"); err != nil {
				return err
			}
			name = cmd.Args().First()
		}
		file := cmd.Args().Get(cmd.NArg() - 1)

		client := cmdutil.NewClient(cmd)
		requests, err := client.LabelRequests(ctx, "", false /* open */)
		if err != nil {
			return err
		}

		requests = lists.Filter(requests, func(r api.LabelRequest) bool { return name == "" || hasName(&r, name) })
		if len(requests) == 0 && name != "" {
			return loop.NotFound("", "there is no label request %q: see hone label list", name)
		}
		if cmd.Bool("finished") {
			return exportFinished(ctx, cmd, requests, file)
		}

		selected, err := onlyRequest(requests, name, expired)
		if err != nil {
			return err
		}

		var request api.LabelRequest
		if isQueue(&selected) {
			request, err = client.LabelQueue(ctx, selected.Space, selected.Dataset, expired)
		} else {
			request, err = client.LabelRequest(ctx, selected.Space, selected.Name)
		}
		if err != nil {
			return err
		}
		return action(ctx, cmd, &request, file)
	}
}

// hasName reports whether NAME or SPACE/NAME is that of a request, or of its queue.
func hasName(r *api.LabelRequest, name string) bool {
	name = strings.TrimPrefix(name, r.Space+"/")
	return name == r.Name || (r.Version != 0 && name == queuename.Of(r.Dataset))
}

// onlyRequest returns the one request or queue among those that match a name. Without a name, that is the only open
// one or else the only queue, for which late answers may arrive. With expired, the file may be for any queue.
func onlyRequest(matching []api.LabelRequest, name string, expired bool) (api.LabelRequest, error) {
	if _, namesQueue := queuename.Dataset(name); namesQueue || name == "" {
		matching = withQueues(matching)
	}
	if name == "" {
		queues := lists.Filter(matching, func(r api.LabelRequest) bool { return isQueue(&r) })
		matching = lists.Filter(matching, func(r api.LabelRequest) bool { return r.Open > 0 })
		if len(matching) == 0 && len(queues) == 1 {
			matching = queues
		}
		if expired && len(queues) > 1 && len(matching) == 1 && isQueue(&matching[0]) {
			names := lists.Map(queues, func(r api.LabelRequest) string { return r.Name })
			return api.LabelRequest{}, usage.Errorf("name the file's queue before it: one of %s", humanize.List(names))
		}
	}

	if len(matching) != 1 {
		return api.LabelRequest{}, usage.Errorf(
			"%d open requests match: pass one from hone label list, as NAME or SPACE/NAME", len(matching))
	}
	return matching[0], nil
}

func list(ctx context.Context, cmd *cli.Command) error {
	requests, err := cmdutil.NewClient(cmd).LabelRequests(ctx, "", false)
	return cmdutil.ShowList(cmd, requests, err, func(w io.Writer, requests []api.LabelRequest) {
		header := []string{"REQUEST", "SPACE", "EXAMPLES", "OPEN"}
		cmdutil.WriteList(w, header, withQueues(requests), func(r api.LabelRequest) []string {
			return cmdutil.Row(r.Name, r.Space, r.Total, r.Open)
		})
	})
}

// hasExtension reports whether a file has an extension such as .csv, ignoring case.
func hasExtension(file, extension string) bool {
	return strings.EqualFold(filepath.Ext(file), extension)
}
