package labelcmd

import (
	"cmp"
	"fmt"
	"io"
	"reflect"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec"
)

// batchBytes is the size at which a batch of labels is posted. With one more label, it still fits into a request.
const batchBytes = 1 << 20

// answer is a label as a file has it.
type answer struct {
	api.Label
	author string
	// position is its line or task, for errors.
	position string
	// regionClasses are the classes in its annotation.
	regionClasses []string
}

func importFile(c *cli.Context, r *api.LabelRequest, file string) error {
	read := readTable
	if hasExtension(file, ".json") {
		read = readTasks
	}
	answers, err := read(c, file)
	if err != nil {
		return err
	}
	if err := resolve(r, answers); err != nil {
		return cmdutil.InFile(file, err)
	}

	client := cmdutil.NewClient(c)
	var total api.LabelsRecorded
	for _, batch := range batches(answers) {
		batch.Overrule = c.Bool("overrule")
		result, err := client.RecordLabels(c.Context, r.Space, *batch)
		if err != nil {
			return fmt.Errorf("after %s: %w", cmdutil.CountNoun(total.Recorded, "new label"), err)
		}
		total.Recorded += result.Recorded
		total.Duplicates += result.Duplicates
	}

	now, err := client.LabelRequest(c.Context, r.Space, r.Name)
	return cmdutil.ShowResult(c, total, err, func(w io.Writer, _ *api.LabelsRecorded) {
		fmt.Fprintf(w, "Recorded %s; %d of %d still open.\n",
			cmdutil.CountNoun(total.Recorded, "new label"), now.Open, now.Total)
	})
}

// resolve replaces the answers' examples and classes by the request's spellings of them. It returns an error for an
// unknown one, and for two different answers for one example.
func resolve(r *api.LabelRequest, answers []answer) error {
	names := lists.Map(r.Examples, func(item api.LabelledItem) string { return item.Example })
	examples := spellingsOf(names)
	offered := append(r.Classes, noneOfThese)
	classes := spellingsOf(offered)
	earlier := map[string]*answer{}

	for i := range answers {
		a := &answers[i]
		unknown := func(kind, text string, known []string) error {
			return invalid.Errorf(a.position, "request %s has no %s %q", r.Name, kind, text).
				WithRemedy("%s", spec.Suggest(text, known))
		}

		name := examples.find(a.Example)
		if name == "" {
			return unknown("example", a.Example, names)
		}
		a.Example = name

		for _, class := range a.regionClasses {
			if len(r.Classes) > 0 && classes[class] != class {
				return unknown("class", class, r.Classes)
			}
		}
		if a.Class != "" {
			folded, _ := spec.LevelOf(a.Class, offered)
			class := cmp.Or(classes.find(a.Class), folded)
			if class == "" && len(r.Classes) > 0 {
				return unknown("class", a.Class, offered)
			}
			a.Class = cmp.Or(class, a.Class)
		}
		if a.Class == noneOfThese {
			a.Label = api.Label{Example: name, None: true}
		}

		if b := earlier[name]; b != nil && !reflect.DeepEqual(a.Label, b.Label) {
			return loop.Conflict(a.position, "%s's label of %q differs from %s's in %s: keep one of them",
				a.author, name, b.author, b.position)
		}
		earlier[name] = a
	}
	return nil
}

// batches groups the answers into requests of one author each.
func batches(answers []answer) (all []*api.Labels) {
	open := map[string]*api.Labels{}
	sizes := map[string]int{}
	for _, a := range answers {
		if open[a.author] == nil || sizes[a.author] > batchBytes {
			open[a.author] = &api.Labels{Author: a.author}
			sizes[a.author] = 0
			all = append(all, open[a.author])
		}
		open[a.author].Labels = append(open[a.author].Labels, a.Label)
		sizes[a.author] += 128 + len(a.Example) + len(a.Class) + len(a.Annotation) // 128 also bounds their number
	}
	return all
}
