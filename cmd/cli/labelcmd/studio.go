package labelcmd

import (
	"context"
	"encoding/json"
	"os"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/labelling"
	"hone/dataset/files/labelstudio"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/runner/generation/results"
)

// readProject returns the request's answers in the export of a project, which may also have the tasks of other
// requests, and of erased examples. It leaves those out, so that an old annotation can neither undo a correction nor
// block a later round. It names those that the space has not stored.
func readProject(
	ctx context.Context, cmd *cli.Command, request *api.LabelRequest, file string,
) ([]labelling.Answer, error) {
	answers, err := readTasks(file, request.Boxes)
	asked := labelling.ByExample(request.Examples)
	own := lists.Filter(answers, func(a labelling.Answer) bool { return asked[a.Example].Example != "" })
	if len(own) == len(answers) {
		return own, err
	}

	client := cmdutil.NewClient(cmd)
	requests, err := client.LabelRequests(ctx, request.Space, false)
	if err != nil {
		return nil, err
	}
	if isQueue(request) { // it has the examples of these requests, of which there may be thousands
		requests = lists.Filter(requests, func(r api.LabelRequest) bool { return !hasName(&r, request.Name) })
	}
	items, err := results.Examples(ctx, client, requests)
	stored := labelling.ByExample(items)
	unrecorded := lists.Filter(answers, func(a labelling.Answer) bool {
		return asked[a.Example].Example == "" && !a.Equals(stored[a.Example].Label)
	})
	if len(unrecorded) == len(answers) {
		return answers, err // the file is for another request, and the resolver rejects its first task
	}

	noteAnswers(cmd, "Left out new or changed answers that are not in "+request.Name+
		"; to record them, name their request", unrecorded)
	return own, err
}

// readTasks returns the answers in Label Studio's JSON export. boxes says whether the request asks for them.
func readTasks(file string, boxes bool) ([]labelling.Answer, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var tasks []labelstudio.Task
	err = json.Unmarshal(text, &tasks)
	if err != nil || slices.ContainsFunc(tasks, func(t labelstudio.Task) bool { return t.Data.Example == "" }) {
		return nil, invalid.Errorf(file, "is not a list of Label Studio's tasks with data.example").
			WithRemedy("import the tasks of hone label export, and export them as JSON, not JSON-MIN")
	}
	return labelstudio.Answers(tasks, boxes), nil
}
