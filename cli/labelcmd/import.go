package labelcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/results"
	"hone/spec"
	"hone/spec/specfile"
)

// batchBytes is the size at which a batch of labels is posted. With one more label, it still fits into a request.
const batchBytes = 1 << 20

// Answer is a label that was read from a file.
type Answer struct {
	api.Label
	Author string
	// position is its line or task, for errors.
	position string
	// givenAt is when it was last changed, if hasOwnTime is set, and otherwise when its file was.
	givenAt    time.Time
	hasOwnTime bool
	// restores is set if it was corrected, and its author has given it again since.
	restores bool
	// regionClasses are the classes in its annotation.
	regionClasses []string
	// invalid says why its annotation cannot be stored. That matters only if the request has the example.
	invalid error
}

// importFile records the labels in a table or in an export of Label Studio. It checks all before it posts any. If some
// disagree, it records the others, and then fails.
func importFile(c *cli.Context, request *api.LabelRequest, file string) error {
	answers, err := ReadAnswers(c, request, file)
	if err != nil {
		return err
	}
	selection := Select(request, answers, c.Bool("overrule"))
	noteAnswers(c, "Skipped, because their labels were corrected later", selection.Corrected)
	if c.Bool("overrule") && selection.Corrected != nil {
		cmdutil.Notef(c,
			"--overrule undoes no correction. To do that, use the web UI, or a new table with only such rows.")
	}
	noteAnswers(c, "Warning: these undo corrections, because they were saved after them",
		lists.Filter(selection.Replacing, func(a Answer) bool { return a.restores }))
	if err := confirmReplacements(c, selection.Replacing); err != nil {
		return err
	}

	client := cmdutil.NewClient(c)
	r := recorder{client: client, space: request.Space}
	for _, batch := range Batches(selection.Posted) {
		batch.Overrule = c.Bool("overrule")
		if err := r.record(c.Context, *batch); err != nil {
			return fmt.Errorf("after %s: %w", cmdutil.CountNoun(r.total.Recorded, "new label"), err)
		}
	}
	r.total.Duplicates += len(selection.Corrected)

	if isQueued(request) {
		noteDeletedVersions(c, request, selection.Posted)
	}

	updated, err := client.LabelRequest(c.Context, request.Space, request.Name)
	err = cmdutil.ShowResult(c, r.total, err, func(w io.Writer, total *api.LabelsRecorded) {
		fmt.Fprintf(w, "Recorded %s; %d of %d still open.\n",
			cmdutil.CountNoun(total.Recorded, "new label"), updated.Open, updated.Total)
	})
	if leftOut := slices.Concat(selection.Disputes, r.conflicts); err == nil && len(leftOut) > 0 {
		return fmt.Errorf("%s: the other answers were recorded, but not these:\n%w", file, errors.Join(leftOut...))
	}
	return err
}

// recorder posts batches of labels.
type recorder struct {
	client *api.Client
	space  string
	total  api.LabelsRecorded
	// conflicts has an error for each label that contradicts another author's.
	conflicts []error
}

// record posts the labels of a batch that have no conflict. The server rejects a batch as a whole, so record halves it
// until each conflict is alone.
func (r *recorder) record(ctx context.Context, batch api.Labels) error {
	result, err := r.client.RecordLabels(ctx, r.space, batch)
	problem, _ := errors.AsType[*api.Problem](err)
	isConflict := errors.Is(err, loop.ErrConflict) && problem != nil && len(problem.Errors) == 1 &&
		strings.HasPrefix(problem.Errors[0].Location, "labels[")
	switch {
	case !isConflict:
		r.total.Recorded += result.Recorded
		r.total.Duplicates += result.Duplicates
		return err
	case len(batch.Labels) == 1:
		message := strings.Replace(problem.Errors[0].Message, "; nothing was recorded", "", 1)
		r.conflicts = append(r.conflicts, loop.Conflict("", "%s", message))
		return nil
	}

	for half := range slices.Chunk(batch.Labels, (len(batch.Labels)+1)/2) {
		batch.Labels = half
		if err := r.record(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// ReadAnswers returns the answers in a table or in an export of Label Studio, in the request's spellings.
func ReadAnswers(c *cli.Context, request *api.LabelRequest, file string) ([]Answer, error) {
	read := readTable
	if hasExtension(file, ".json") {
		read = readProject
	}
	answers, err := read(c, request, file)
	if err != nil {
		return nil, err
	}
	if err := resolve(request, answers); err != nil {
		return nil, specfile.WithPath(file, err)
	}
	return answers, nil
}

// byExample indexes items by the names of their examples.
func byExample(items []api.LabelledItem) map[string]api.LabelledItem {
	index := map[string]api.LabelledItem{}
	for _, item := range items {
		index[item.Example] = item
	}
	return index
}

// confirmReplacements names the answers that differ from a stored label. On a terminal, it asks before it goes on.
func confirmReplacements(c *cli.Context, differing []Answer) error {
	noteAnswers(c, "Answers that would replace a stored label", differing)
	if len(differing) == 0 || c.Bool("overrule") || !cmdutil.Interactive(c) {
		return nil
	}

	confirmed, err := cmdutil.Confirm(c.App.Reader, c.App.ErrWriter, "Replace them?")
	if !confirmed {
		return errors.Join(err, errors.New("nothing was recorded"))
	}
	return nil
}

// noteAnswers prints a note that names some answers, if there are any.
func noteAnswers(c *cli.Context, note string, answers []Answer) {
	names := lists.Map(answers, func(a Answer) string { return fmt.Sprintf("%q (%s)", a.Example, a.position) })
	if len(names) > 0 {
		cmdutil.Notef(c, "%s: %s.", note, humanize.List(humanize.Abbreviate(names, 5)))
	}
}

// resolve replaces the answers' examples and classes by the request's spellings of them. It returns an error for an
// unknown one.
func resolve(request *api.LabelRequest, answers []Answer) error {
	// examples and classes map each text that a spreadsheet may have made of a name to that name. Their method find
	// returns "" for an unknown or ambiguous text.
	names := lists.Map(request.Examples, func(item api.LabelledItem) string { return item.Example })
	examples := spellingsOf(names)
	offered := append(request.Classes, results.NoneOfThese)
	classes := spellingsOf(offered)

	for i := range answers {
		a := &answers[i]
		if a.invalid != nil {
			return fmt.Errorf("%s: %w: correct it in Label Studio, and export again", a.position, a.invalid)
		}
		unknown := func(kind, text string, known []string) error {
			return invalid.Errorf(a.position, "request %s has no %s %q", request.Name, kind, text).
				WithRemedy("%s", spec.Suggest(text, known))
		}

		name := examples.find(a.Example)
		if name == "" {
			return unknown("example", a.Example, names)
		}
		a.Example = name

		// A request without classes accepts any class. Otherwise a region's class must be spelt exactly, whereas the
		// class of the whole example may be spelt as a spreadsheet or a person would change it.
		for _, class := range a.regionClasses {
			if len(request.Classes) > 0 && classes[class] != class {
				return unknown("class", class, request.Classes)
			}
		}
		if a.Class != "" {
			folded, _ := spec.LevelOf(a.Class, offered) // a looser match, as for the levels of a factor
			class := cmp.Or(classes.find(a.Class), folded)
			if class == "" && len(request.Classes) > 0 {
				return unknown("class", a.Class, offered)
			}
			a.Class = cmp.Or(class, a.Class)
		}
		if a.Class == results.NoneOfThese {
			a.Label = api.Label{Example: name, None: true}
		}
	}
	return nil
}

// Batches groups the answers into requests of one author each.
func Batches(answers []Answer) (all []*api.Labels) {
	current := map[string]*api.Labels{}
	sizes := map[string]int{}
	for _, a := range answers {
		if current[a.Author] == nil || sizes[a.Author] > batchBytes {
			current[a.Author] = &api.Labels{Author: a.Author}
			sizes[a.Author] = 0
			all = append(all, current[a.Author])
		}
		current[a.Author].Labels = append(current[a.Author].Labels, a.Label)
		current[a.Author].Restore = current[a.Author].Restore || a.restores

		// 128 bytes allow for a label's JSON syntax, and also bound the number of labels in a batch.
		sizes[a.Author] += 128 + len(a.Example) + len(a.Class) + len(a.Annotation)
	}
	return all
}
