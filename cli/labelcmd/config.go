package labelcmd

import (
	"fmt"
	"html"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/lists"
	"hone/runner/generation/results"
	"hone/spec/usage"
)

// regionTags are Label Studio's tags for the values of --tool other than choices.
var regionTags = map[string]string{"rectangle": "RectangleLabels", "polygon": "PolygonLabels", "brush": "BrushLabels"}

// wordJoiner stands for an invisible character. After a $, it keeps Label Studio from reading a variable's name.
const wordJoiner = "&#8288;"

// labellingConfig returns Label Studio's labelling configuration for a request and a value of --tool.
func labellingConfig(request *api.LabelRequest, tool string) (string, error) {
	// The classes are labels of regions, or choices for the whole image. results.NoneOfThese is always a choice.
	regions := ""
	choices := elements("Choice", results.NoneOfThese)
	tag := regionTags[tool]
	asker := "round.ask"
	if isQueued(request) {
		asker = "request_labels"
	}
	switch {
	case len(request.Classes) == 0:
		return "", usage.Errorf("Label Studio needs classes, but %s has none: pass classes= to %s", request.Name, asker)
	case tag != "":
		regions = fmt.Sprintf("  <%s name=\"regions\" toName=\"image\">\n%s  </%[1]s>\n",
			tag, elements("Label", request.Classes...))
	case tool == "choices":
		choices = elements("Choice", request.Classes...) + choices
	default:
		return "", usage.Errorf("--tool is choices, rectangle, polygon or brush")
	}

	return fmt.Sprintf(`<View>
  <Image name="image" value="$image" zoom="true"/>
%s  <Choices name="label" toName="image">
%s  </Choices>
</View>
`, regions, choices), nil
}

// elements returns one XML element for each class, such as <Choice value="cat"/>. Label Studio shows the value, and
// exports the alias if there is one.
func elements(tag string, classes ...string) (xml string) {
	for _, class := range classes {
		text := html.EscapeString(class)
		attributes := `value="` + strings.ReplaceAll(text, "$", "$"+wordJoiner) + `"`
		if strings.Contains(class, "$") {
			attributes += ` alias="` + text + `"`
		}
		xml += "    <" + tag + " " + attributes + "/>\n"
	}
	return xml
}

// writeConfig writes a labelling configuration, and names the lines that the file did not have before. The project
// needs only those: it must keep the classes of its earlier annotations.
func writeConfig(c *cli.Context, config, file string) error {
	previous, _ := os.ReadFile(file) // the first export has none
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return err
	}

	known := strings.Split(string(previous), "\n")
	added := lists.Filter(strings.Split(config, "\n"), func(line string) bool { return !slices.Contains(known, line) })
	if len(previous) > 0 && len(added) > 0 {
		cmdutil.Notef(c,
			"%s has changed. Add these lines to the labelling configuration of the project in Label Studio:", file)
		cmdutil.WriteLines(c.App.ErrWriter, added)
	}
	return nil
}
