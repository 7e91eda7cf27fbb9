package labelcmd

import (
	"io"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/cli/runcmd"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec/usage"
)

// Command returns `hone label`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "label",
		Usage: "label the real examples that a training job asks for",
		Subcommands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "list the label requests",
				Description: "Example:\n   hone label list",
				Action:      runcmd.WithServer(cmdutil.NoArgs(list)),
			},
			{
				Name:      "export",
				Usage:     "write the unlabelled examples as CSV or as Label Studio tasks, or the finished labels",
				ArgsUsage: "[REQUEST] FILE",
				Description: `FILE ends in .csv, or in .json for Label Studio, whose configuration is written as .xml.
See docs/labelling.md.

Examples:
   hone label export labels.csv
   hone label export --finished done.csv
   hone label export tasks.json --tool rectangle`,
				Flags: []cli.Flag{
					flags.Bool("finished", "write the examples that have a label, of REQUEST or of all requests"),
					flags.StringWithDefault("tool", "choices",
						"Label Studio's `TOOL`: choices, rectangle, polygon or brush"),
					flags.StringWithDefault("url-prefix", "/data/local-files/?d=",
						"the `TEXT` before a name in an image's URL"),
				},
				Action: onRequest(export),
			},
			{
				Name:      "import",
				Usage:     "record the labels in a table, or in Label Studio's JSON export",
				ArgsUsage: "[REQUEST] FILE",
				Description: `A table has the columns example and label. A label is a class, "none of these", or blank.

Example:
   hone label import labels.csv`,
				Flags: []cli.Flag{
					cmdutil.AuthorFlag(),
					flags.Bool("overrule", "replace stored labels without asking, even those of other authors"),
				},
				Action: onRequest(importFile),
			},
		},
	}
}

// onRequest returns an action that takes [REQUEST] FILE. REQUEST is NAME or SPACE/NAME, and defaults to the only open
// request.
func onRequest(action func(c *cli.Context, r *api.LabelRequest, file string) error) cli.ActionFunc {
	return runcmd.WithServer(func(c *cli.Context) error {
		name := ""
		if c.NArg() != 1 {
			if _, err := cmdutil.Arguments(c, "REQUEST", "FILE"); err != nil {
				return err
			}
			name = c.Args().First()
		}

		client := cmdutil.NewClient(c)
		onlyOpen := name == "" && !c.Bool("finished")
		requests, err := client.LabelRequests(c.Context, "", onlyOpen)
		if err != nil {
			return err
		}

		requests = lists.Filter(requests, func(r api.LabelRequest) bool {
			return name == "" || name == r.Name || name == r.Space+"/"+r.Name
		})
		switch {
		case len(requests) == 0 && name != "":
			return loop.NotFound("", "there is no label request %q: see hone label list", name)
		case c.Bool("finished"):
			return exportFinished(c, requests, c.Args().Get(c.NArg()-1))
		case len(requests) != 1:
			return usage.Errorf("%d open requests match: pass one from hone label list, as NAME or SPACE/NAME",
				len(requests))
		}

		request, err := client.LabelRequest(c.Context, requests[0].Space, requests[0].Name)
		if err != nil {
			return err
		}
		return action(c, &request, c.Args().Get(c.NArg()-1))
	})
}

func list(c *cli.Context) error {
	requests, err := cmdutil.NewClient(c).LabelRequests(c.Context, "", false)
	return cmdutil.ShowList(c, requests, err, func(w io.Writer, requests []api.LabelRequest) {
		header := []string{"REQUEST", "SPACE", "EXAMPLES", "OPEN"}
		cmdutil.WriteList(w, header, requests, func(r api.LabelRequest) []string {
			return cmdutil.Row(r.Name, r.Space, r.Total, r.Open)
		})
	})
}

// hasExtension reports whether a file has an extension such as .csv, ignoring case.
func hasExtension(file, extension string) bool {
	return strings.EqualFold(filepath.Ext(file), extension)
}
