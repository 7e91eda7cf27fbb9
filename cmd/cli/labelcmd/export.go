package labelcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/labelling"
	"hone/dataset/files/labelstudio"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/results"
)

// Export writes the examples of a request that have no label yet, in the format that the file's extension implies.
// It returns their names.
func Export(
	ctx context.Context, cmd *cli.Command, request *api.LabelRequest, file string,
) (exported []string, _ error) {
	if !hasExtension(file, ".json") && !hasExtension(file, ".csv") {
		return nil, usage.Errorf("FILE must end in .csv, or in .json for Label Studio")
	}

	forStudio := hasExtension(file, ".json")
	names, withTask := examplesToExport(request, forStudio && !cmd.Bool("again"))

	// For Label Studio, an empty list replaces the previous tasks, which would otherwise be imported again.
	if isQueued(request) && len(names) == 0 && !forStudio {
		cmdutil.Notef(cmd, "No example of %s waits for a label, so nothing was written.", request.Name)
		return nil, nil
	}

	var err error
	var files map[string]savedFile
	if isQueued(request) {
		if files, err = saveFiles(ctx, cmd, names, file); err != nil {
			return nil, err
		}
	}

	switch {
	case forStudio:
		err = writeTasks(cmd, request, names, files, file)
	case isQueued(request):
		rows := lists.Map(names, func(name string) []string { return []string{name, "", files[name].path} })
		err = WriteTable(results.Table("example,label,file", rows), file)
	default:
		rows := lists.Map(names, func(name string) []string { return []string{name, ""} })
		err = WriteTable(results.Table("example,label", rows), file)
	}

	if err != nil {
		return nil, err
	}

	classes := cmp.Or(humanize.List(request.Classes), "any class")
	instruction := fmt.Sprintf("Label each with %s, or %q", classes, labelling.NoneOfThese)
	if request.Boxes && forStudio {
		instruction = "Give each object a box, with " + classes
	}
	cmdutil.Notef(cmd, "Wrote %s. %s.", cmdutil.CountNoun(len(names), "example"), instruction)
	if withTask > 0 {
		cmdutil.Notef(cmd, "Left out %s that an earlier export has. If Label Studio lacks them, export with --again.",
			cmdutil.CountNoun(withTask, "open example"))
	}
	return names, nil
}

// exportFinished writes the labels of some requests.
func exportFinished(ctx context.Context, cmd *cli.Command, requests []api.LabelRequest, file string) error {
	if !hasExtension(file, ".csv") {
		return usage.Errorf("with --finished, FILE must end in .csv")
	}
	table, err := results.Labels(ctx, cmdutil.NewClient(cmd), requests)
	if table == nil {
		return cmp.Or(err, loop.NotFound("", "no example has a label yet"))
	}
	return WriteTable(table, file)
}

// WriteTable writes a CSV file. It never replaces one, which may have answers that are not imported yet.
func WriteTable(table []byte, file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("%w: choose another name", err)
	}

	_, err = f.Write(table)
	return errors.Join(err, f.Close())
}

// writeTasks writes Label Studio's tasks, and beside them its labelling configuration. files has the images whose path
// is not their name.
func writeTasks(
	cmd *cli.Command, request *api.LabelRequest, names []string, files map[string]savedFile, file string,
) error {
	existing, _ := os.ReadFile(file)
	if bytes.Contains(existing, []byte(`"annotations":`)) {
		return usage.Errorf("%s has annotations, which may not be imported yet: choose another name", file)
	}

	if len(names) == 0 && isQueued(request) { // a queue whose requests have all expired has no classes
		return os.WriteFile(file, []byte("[]"), 0o644)
	}
	tool := cmp.Or(cmd.String("tool"), labelstudio.ToolFor(&request.LabelQuestion))
	config, err := labellingConfig(request, tool)
	if err != nil {
		return err
	}

	isTIFF := func(name string) bool { return hasExtension(name, ".tif") || hasExtension(name, ".tiff") }
	if !isQueued(request) && slices.ContainsFunc(names, isTIFF) {
		cmdutil.Notef(cmd, "Most browsers do not show TIFF files. Hone converts the images of a queue: "+
			"import them, and ask with request_labels.")
	}
	hasNoFolder := func(name string) bool { return !strings.Contains(cmp.Or(files[name].path, name), "/") }
	if !cmd.IsSet("url-prefix") && slices.ContainsFunc(names, hasNoFolder) {
		cmdutil.Notef(cmd, "Label Studio serves files only from a folder within its document root: "+
			"export with --url-prefix '%sFOLDER/'", cmd.String("url-prefix"))
	}

	items := labelling.ByExample(request.Examples)
	tasks := []any{}
	for _, name := range names {
		image := cmp.Or(files[name].path, name) // without a prefix, the name is a URL
		if prefix := cmd.String("url-prefix"); prefix != "" {
			// Escape as for a query, but write spaces as %20 and keep slashes, which is also valid in a path.
			image = prefix + strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(image))
		}
		tasks = append(tasks, labelstudio.FileTask(&request.LabelQuestion, tool, items[name], image, files[name].size))
	}

	text, err := json.Marshal(tasks)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return err
	}
	return writeConfig(cmd, config, file[:len(file)-len("json")]+"xml")
}
