package labelcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/specfile"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/labelling"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// importFile records the labels in a table or in an export of Label Studio. It checks all before it posts any. If some
// disagree, it records the others, and then fails.
func importFile(ctx context.Context, cmd *cli.Command, request *api.LabelRequest, file string) error {
	answers, err := ReadAnswers(ctx, cmd, request, file)
	if err != nil {
		return err
	}
	selection := labelling.Select(request, answers, cmd.Bool("overrule"))
	noteAnswers(cmd, "Skipped, because their labels were corrected later", selection.Corrected)
	if cmd.Bool("overrule") && selection.Corrected != nil {
		cmdutil.Notef(cmd,
			"--overrule undoes no correction. To do that, use the web UI, or a new table with only such rows.")
	}
	noteAnswers(cmd, "Warning: these undo corrections, because they were saved after them",
		lists.Filter(selection.Replacing, func(a labelling.Answer) bool { return a.Restores }))
	if err := confirmReplacements(cmd, selection.Replacing); err != nil {
		return err
	}

	client := cmdutil.NewClient(cmd)
	r := labelling.Recorder{Client: client, Space: request.Space}
	if err := r.Record(ctx, selection.Posted, cmd.Bool("overrule")); err != nil {
		return fmt.Errorf("after %s: %w", cmdutil.CountNoun(r.Total.Recorded, "new label"), err)
	}
	r.Total.Duplicates += len(selection.Corrected)

	if isQueued(request) {
		noteDeletedVersions(ctx, cmd, request, selection.Posted)
	}

	updated, err := client.LabelRequest(ctx, request.Space, request.Name)
	err = cmdutil.ShowResult(cmd, r.Total, err, func(w io.Writer, total *api.LabelsRecorded) {
		fmt.Fprintf(w, "Recorded %s; %d of %d still open.\n",
			cmdutil.CountNoun(total.Recorded, "new label"), updated.Open, updated.Total)
	})
	leftOut := lists.Map(slices.Concat(selection.Disputes, r.Refused), func(o labelling.Omission) error { return o.Cause })
	if err == nil && len(leftOut) > 0 {
		return fmt.Errorf("%s: the other answers were recorded, but not these:\n%w", file, errors.Join(leftOut...))
	}
	return err
}

// ReadAnswers returns the answers in a table or in an export of Label Studio, in the request's spellings.
func ReadAnswers(
	ctx context.Context, cmd *cli.Command, request *api.LabelRequest, file string,
) ([]labelling.Answer, error) {
	read := readTable
	if hasExtension(file, ".json") {
		read = readProject
	}
	answers, err := read(ctx, cmd, request, file)
	if err != nil {
		return nil, err
	}

	resolver := labelling.NewResolver(request)
	for i := range answers {
		if err := resolver.Resolve(&answers[i]); err != nil {
			return nil, specfile.WithPath(file, err)
		}
	}
	return answers, nil
}

// confirmReplacements names the answers that differ from a stored label. On a terminal, it asks before it goes on.
func confirmReplacements(cmd *cli.Command, differing []labelling.Answer) error {
	noteAnswers(cmd, "Answers that would replace a stored label", differing)
	if len(differing) == 0 || cmd.Bool("overrule") || !cmdutil.Interactive(cmd) {
		return nil
	}

	confirmed, err := cmdutil.Confirm(cmd.Reader, cmd.ErrWriter, "Replace them?")
	if !confirmed {
		return errors.Join(err, errors.New("nothing was recorded"))
	}
	return nil
}

// noteAnswers prints a note that names some answers, if there are any.
func noteAnswers(cmd *cli.Command, note string, answers []labelling.Answer) {
	names := lists.Map(answers, func(a labelling.Answer) string { return fmt.Sprintf("%q (%s)", a.Example, a.Position) })
	if len(names) > 0 {
		cmdutil.Notef(cmd, "%s: %s.", note, humanize.List(humanize.Abbreviate(names, 5)))
	}
}
