package labelcmd

import (
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/labelstudio"
	"hone/internal/lists"
)

// labellingConfig returns Label Studio's labelling configuration for a request and a value of --tool.
func labellingConfig(request *api.LabelRequest, tool string) (string, error) {
	asker := "round.ask"
	if isQueued(request) {
		asker = "request_labels"
	}
	switch {
	case len(request.Classes) == 0:
		return "", usage.Errorf("Label Studio needs classes, but %s has none: pass classes= to %s", request.Name, asker)
	case !labelstudio.IsTool(tool):
		return "", usage.Errorf("--tool is choices, rectangle, polygon or brush")
	case request.Boxes && tool == labelstudio.Choices:
		return "", usage.Errorf("%s asks for boxes, which --tool choices cannot draw: omit --tool", request.Name)
	}
	return labelstudio.NewConfig(&request.LabelQuestion, tool), nil
}

// writeConfig writes a labelling configuration, and names the lines that the file did not have before. The project
// needs only those: it must keep the classes of its earlier annotations.
func writeConfig(cmd *cli.Command, config, file string) error {
	previous, _ := os.ReadFile(file) // the first export has none
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return err
	}

	known := strings.Split(string(previous), "\n")
	added := lists.Filter(strings.Split(config, "\n"), func(line string) bool { return !slices.Contains(known, line) })
	if len(previous) > 0 && len(added) > 0 {
		cmdutil.Notef(cmd,
			"%s has changed. Add these lines to the labelling configuration of the project in Label Studio:", file)
		cmdutil.WriteLines(cmd.ErrWriter, added)
	}
	return nil
}
