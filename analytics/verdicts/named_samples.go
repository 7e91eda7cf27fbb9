package verdicts

import (
	"context"
	"path"
	"regexp"
	"strconv"
	"strings"

	"hone/api/queuename"
	"hone/api/testset"
	"hone/internal/lists"
	"hone/loop"
)

// This file finds the samples of outcomes that have only a name. Many datasets have an example 7.png, so a name counts
// only in a dataset that the outcome leads to.

// randomLabelName matches the stored names of the set random-labels, which have the start of an answer's digest.
var randomLabelName = regexp.MustCompile(`_hone-random-([0-9a-f]{16})[^/]*$`)

// candidate is an imported example that an outcome may mean.
type candidate struct {
	dataset, name string
	// version is 0 for the latest one that has the name.
	version int
}

// candidatesOf returns them in order of preference. subject is the experiment or the loop of the example's model.
func candidatesOf(e *Example, subject string) []candidate {
	all := []candidate{{dataset: testset.Images(subject, e.EvalSet), name: e.Name}}

	if queued, isQueued := queuename.Parse(e.Name); isQueued {
		all = append(all,
			candidate{queued.Dataset, queued.Name, queued.Version},
			candidate{dataset: queuename.Answers(queued.Dataset, false), name: e.Name},
			candidate{dataset: queuename.Answers(queued.Dataset, true), name: e.Name},
			candidate{dataset: queuename.Awaited(queued.Dataset), name: e.Name})
	}

	// The set may have been imported after its outcomes were posted. An import drops a file's extension.
	dataset, suffix, _ := strings.Cut(e.EvalSet, "@")
	version, _ := strconv.Atoi(suffix) // 0 without a version
	stem := strings.TrimSuffix(e.Name, path.Ext(e.Name))
	return append(all, candidate{dataset, e.Name, version}, candidate{dataset, stem, version})
}

// FindSamples sets the digests of the examples whose outcomes name no sample, if the space has their files. It needs
// each example's Name, ModelLine and EvalSet.
func (s *Source) FindSamples(ctx context.Context, examples []Example) error {
	hasOnlyName := func(i int) bool { return examples[i].Digest == "" && !examples[i].HasSample }
	unknown := lists.Filter(lists.Indices(len(examples)), hasOnlyName)
	if len(unknown) == 0 {
		return nil
	}
	subjects, err := s.subjects(ctx, lists.Map(unknown, func(i int) string { return examples[i].ModelLine }))
	if err != nil {
		return err
	}

	// The query takes parallel lists. Each starts with an entry that matches nothing, and gives the list its type.
	positions := []int{-1}
	candidates := []candidate{{}}
	prefixPositions := []int{-1}
	prefixes := []string{"0"}
	for _, i := range unknown {
		for _, c := range candidatesOf(&examples[i], subjects[examples[i].ModelLine]) {
			positions = append(positions, i)
			candidates = append(candidates, c)
		}
		if match := randomLabelName.FindStringSubmatch(examples[i].Name); match != nil {
			prefixPositions = append(prefixPositions, i)
			prefixes = append(prefixes, match[1])
		}
	}

	type foundRow struct {
		Position int
		Digest   string
	}
	found, err := Rows[foundRow](ctx, s, queries.Text("named_samples", s.Schema, positions,
		lists.Map(candidates, func(c candidate) string { return c.dataset }),
		lists.Map(candidates, func(c candidate) string { return c.name }),
		lists.Map(candidates, func(c candidate) int { return c.version }),
		prefixPositions, prefixes))
	for _, row := range found {
		examples[row.Position].Digest = row.Digest
	}
	return err
}

// subjects returns the experiment of each model line, or else the line itself, which is also the name of its loop.
func (s *Source) subjects(ctx context.Context, lines []string) (map[string]string, error) {
	type subjectRow struct{ Line, Subject string }
	rows, err := Rows[subjectRow](ctx, s, queries.Text("subjects", lists.SortedKeys(lists.Set(lines))))

	subjects := map[string]string{}
	for _, row := range rows {
		subjects[row.Line] = row.Subject
	}
	return subjects, err
}

// OutcomesOn returns the SQL condition for the outcomes on a sample: those with its digest, and those for whose names
// [Source.FindSamples] finds it.
func (s *Source) OutcomesOn(ctx context.Context, sample loop.Digest) (string, error) {
	namesakes, err := Rows[Example](ctx, s, queries.Text("namesakes", s.Schema, sample))
	if err == nil {
		err = s.FindSamples(ctx, namesakes)
	}

	conditions := []string{queries.Text("on_sample", sample)}
	for _, e := range namesakes {
		_, isQueued := queuename.Parse(e.Name) // a photograph and its copies with answers are one example
		if e.Digest == sample.String() || (isQueued && e.Digest != "") {
			conditions = append(conditions, queries.Text("on_name", e.ModelLine, e.EvalSet, e.Name))
		}
	}
	return "(" + strings.Join(conditions, " OR ") + ")", err
}
