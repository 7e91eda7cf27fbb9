package labelcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"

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
	// regionClasses are the classes in its annotation.
	regionClasses []string
	// invalid says why its annotation cannot be stored. That matters only if the request has the example.
	invalid error
}

// importFile records the labels in a table or in an export of Label Studio. It checks all before it posts any.
func importFile(c *cli.Context, request *api.LabelRequest, file string) error {
	answers, err := ReadAnswers(c, request, file)
	if err != nil {
		return err
	}
	if err := confirmReplacements(c, request, answers); err != nil {
		return err
	}

	client := cmdutil.NewClient(c)
	var total api.LabelsRecorded
	for _, batch := range Batches(answers) {
		batch.Overrule = c.Bool("overrule")
		result, err := client.RecordLabels(c.Context, request.Space, *batch)
		if err != nil {
			return fmt.Errorf("after %s: %w", cmdutil.CountNoun(total.Recorded, "new label"), err)
		}
		total.Recorded += result.Recorded
		total.Duplicates += result.Duplicates
	}

	if isQueued(request) {
		noteDeletedVersions(c, request, answers)
	}

	updated, err := client.LabelRequest(c.Context, request.Space, request.Name)
	return cmdutil.ShowResult(c, total, err, func(w io.Writer, _ *api.LabelsRecorded) {
		fmt.Fprintf(w, "Recorded %s; %d of %d still open.\n",
			cmdutil.CountNoun(total.Recorded, "new label"), updated.Open, updated.Total)
	})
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
func confirmReplacements(c *cli.Context, request *api.LabelRequest, answers []Answer) error {
	stored := byExample(request.Examples)
	differing := lists.Filter(answers, func(a Answer) bool {
		return stored[a.Example].At != "" && !reflect.DeepEqual(a.Label, stored[a.Example].Label)
	})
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
// unknown one, and for two different answers for one example.
func resolve(request *api.LabelRequest, answers []Answer) error {
	// examples and classes map each text that a spreadsheet may have made of a name to that name. Their method find
	// returns "" for an unknown or ambiguous text.
	names := lists.Map(request.Examples, func(item api.LabelledItem) string { return item.Example })
	examples := spellingsOf(names)
	offered := append(request.Classes, results.NoneOfThese)
	classes := spellingsOf(offered)
	earlier := map[string]*Answer{}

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

		// A file may repeat an example, but only with the same label.
		if other := earlier[name]; other != nil && !reflect.DeepEqual(a.Label, other.Label) {
			return loop.Conflict(a.position, "%s's label of %q differs from %s's in %s: keep one of them",
				a.Author, name, other.Author, other.position)
		}
		earlier[name] = a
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

		// 128 bytes allow for a label's JSON syntax, and also bound the number of labels in a batch.
		sizes[a.Author] += 128 + len(a.Example) + len(a.Class) + len(a.Annotation)
	}
	return all
}
