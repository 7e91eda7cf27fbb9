package labelcmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/results"
	"hone/spec/usage"
)

// Export writes the examples of a request that have no label yet, in the format that the file's extension implies.
func Export(c *cli.Context, request *api.LabelRequest, file string) error {
	var names []string
	for _, item := range request.Examples {
		if item.At == "" { // At is the time of the label
			names = append(names, item.Example)
		}
	}

	if !hasExtension(file, ".json") && !hasExtension(file, ".csv") {
		return usage.Errorf("FILE must end in .csv, or in .json for Label Studio")
	}

	var err error
	var files map[string]string
	if isQueued(request) {
		if len(names) == 0 {
			cmdutil.Notef(c, "No example of %s waits for a label, so nothing was written.", request.Name)
			return nil
		}
		files, err = saveFiles(c, names, file)
		if err != nil {
			return err
		}
	}

	switch {
	case hasExtension(file, ".json"):
		err = writeTasks(c, request, names, files, file)
	case isQueued(request):
		rows := lists.Map(names, func(name string) []string { return []string{name, "", files[name]} })
		err = WriteTable(results.Table("example,label,file", rows), file)
	default:
		rows := lists.Map(names, func(name string) []string { return []string{name, ""} })
		err = WriteTable(results.Table("example,label", rows), file)
	}

	if err == nil {
		classes := cmp.Or(humanize.List(request.Classes), "any class")
		cmdutil.Notef(c, "Wrote %s. Label each with %s, or %q.",
			cmdutil.CountNoun(len(names), "example"), classes, results.NoneOfThese)
	}
	return err
}

// exportFinished writes the labels of some requests.
func exportFinished(c *cli.Context, requests []api.LabelRequest, file string) error {
	if !hasExtension(file, ".csv") {
		return usage.Errorf("with --finished, FILE must end in .csv")
	}
	table, err := results.Labels(c.Context, cmdutil.NewClient(c), requests)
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

// regionTags are Label Studio's tags for the values of --tool other than choices.
var regionTags = map[string]string{"rectangle": "RectangleLabels", "polygon": "PolygonLabels", "brush": "BrushLabels"}

// writeTasks writes Label Studio's tasks, and beside them its labelling configuration. paths has the images whose path
// is not their name.
func writeTasks(c *cli.Context, request *api.LabelRequest, names []string, paths map[string]string, file string) error {
	existing, _ := os.ReadFile(file)
	if bytes.Contains(existing, []byte(`"annotations":`)) {
		return usage.Errorf("%s has annotations, which may not be imported yet: choose another name", file)
	}

	// elements returns one XML element for each value, such as <Choice value="cat"/>.
	elements := func(tag string, values ...string) (xml string) {
		for _, value := range values {
			xml += "    <" + tag + ` value="` + html.EscapeString(value) + "\"/>\n"
		}
		return xml
	}

	// The classes are labels of regions, or choices for the whole image. results.NoneOfThese is always a choice.
	regions := ""
	choices := elements("Choice", results.NoneOfThese)
	tag := regionTags[c.String("tool")]
	asker := "round.ask"
	if isQueued(request) {
		asker = "request_labels"
	}
	switch {
	case len(request.Classes) == 0:
		return usage.Errorf("Label Studio needs classes, but %s has none: pass classes= to %s", request.Name, asker)
	case tag != "":
		regions = fmt.Sprintf("  <%s name=\"regions\" toName=\"image\">\n%s  </%[1]s>\n",
			tag, elements("Label", request.Classes...))
	case c.String("tool") == "choices":
		choices = elements("Choice", request.Classes...) + choices
	default:
		return usage.Errorf("--tool is choices, rectangle, polygon or brush")
	}

	config := fmt.Sprintf(`<View>
  <Image name="image" value="$image" zoom="true"/>
%s  <Choices name="label" toName="image">
%s  </Choices>
</View>
`, regions, choices)

	hasNoFolder := func(name string) bool { return !strings.Contains(cmp.Or(paths[name], name), "/") }
	if !c.IsSet("url-prefix") && slices.ContainsFunc(names, hasNoFolder) {
		cmdutil.Notef(c, "Label Studio serves files only from a folder within its document root: "+
			"export with --url-prefix '%sFOLDER/'", c.String("url-prefix"))
	}

	tasks := []any{}
	for _, name := range names {
		image := cmp.Or(paths[name], name) // without a prefix, the name is a URL
		if prefix := c.String("url-prefix"); prefix != "" {
			// Escape as for a query, but write spaces as %20 and keep slashes, which is also valid in a path.
			image = prefix + strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(image))
		}
		tasks = append(tasks, map[string]string{"example": name, "image": image})
	}

	text, err := json.Marshal(tasks)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return err
	}
	configFile := file[:len(file)-len("json")] + "xml"
	return os.WriteFile(configFile, []byte(config), 0o644)
}
