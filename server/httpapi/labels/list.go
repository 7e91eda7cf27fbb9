package labels

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/server/report"
)

// listing is a request or a queue, from which a page of examples is selected.
type listing struct {
	*state.Labelling
	// open and all are positions. Only all has the examples of expired requests.
	open, all    []int
	asksForBoxes bool
	comparisons  []comparison // by position
	renamed      renaming
}

// page returns the examples that a filter selects, and the counts of the lists.
func (l *listing) page(f *api.LabelFilter) ([]api.LabelledItem, *api.LabelPage) {
	answered := lists.Filter(l.all, func(position int) bool { return l.Examples[position].Current() != nil })
	compared := lists.Filter(answered, func(position int) bool {
		return l.comparisons[position].isCompared && (f.Model == "" || l.Examples[position].Prediction.Model == f.Model)
	})
	wrong := lists.Filter(compared, func(position int) bool { return l.comparisons[position].isWrong })

	listed := l.open
	switch f.List {
	case api.LabelsWrong:
		listed = wrong
	case api.LabelsAnswered:
		// A correction leaves an example in its place.
		listed = answered
		lists.SortByDescending(listed, func(position int) int64 { return l.Examples[position].Labels[0].At })
	}
	listed = lists.Filter(listed, l.matcher(f))

	page := &api.LabelPage{
		Answered: len(answered),
		Compared: len(compared),
		Wrong:    len(wrong),
		Matching: len(listed),
		Offset:   min(f.Offset, len(listed)),
	}
	if position, exists := findByID(l.Labelling, l.all, f.ID); exists {
		page.Found = new(l.item(position))
		page.Offset = max(slices.Index(listed, position)-1, 0)
	}
	return lists.Map(lists.Head(listed[page.Offset:], f.Limit), l.item), page
}

func (l *listing) item(position int) api.LabelledItem {
	return l.renamed.inItem(itemOf(&l.Examples[position], l.asksForBoxes))
}

// matcher returns the test of a filter's words and answer.
func (l *listing) matcher(f *api.LabelFilter) func(position int) bool {
	words := strings.Fields(strings.ToLower(f.Search))
	return func(position int) bool {
		example := &l.Examples[position]
		lacks := func(word string) bool { return !strings.Contains(strings.ToLower(example.Name), word) }
		hasClass := f.Class == "" || slices.Contains(l.comparisons[position].classes, f.Class)
		isNone := example.Current() != nil && example.Current().None()
		return hasClass && (isNone || !f.None) && !slices.ContainsFunc(words, lacks)
	}
}

// findByID returns that of some positions whose example has an [api.ExampleID].
func findByID(l *state.Labelling, positions []int, id string) (position int, exists bool) {
	if id == "" {
		return 0, false
	}
	return lists.First(positions, func(position int) bool {
		name := l.Examples[position].Name
		return name != "" && api.ExampleID(name) == id
	})
}

// openPositions returns the examples of a request that await a label at a time, in Unix microseconds.
func openPositions(l *state.Labelling, r *state.LabelRequest, now int64) []int {
	return lists.Filter(r.Examples, func(position int) bool {
		example := &l.Examples[position]
		return !r.Expired(now) && example.Name != "" && example.Current() == nil
	})
}

// comparison is how an example's prediction relates to its answer.
type comparison struct {
	inputs comparisonInputs
	// classes are those of the answer.
	classes             []string
	isCompared, isWrong bool
}

// comparisonInputs changes whenever a comparison may.
type comparisonInputs struct {
	labels                      int
	labelledAt                  int64
	hasPrediction, asksForBoxes bool
	renamed                     string
}

// comparisonCache keeps the comparisons of each space, because matching the boxes of a year's answers is too slow for
// every request. It has no names of examples.
type comparisonCache struct {
	mu      sync.Mutex
	bySpace map[string][]comparison
}

// update returns a comparison for each example of a space. Those at the given positions are current.
func (c *comparisonCache) update(l *state.Labelling, positions []int, asksForBoxes bool, renamed renaming) []comparison {
	c.mu.Lock()
	defer c.mu.Unlock()

	all := make([]comparison, len(l.Examples)) // other requests may be reading the stored slice
	copy(all, c.bySpace[l.Space])
	described := fmt.Sprint(renamed)
	var outdated []int
	for _, position := range positions {
		example := &l.Examples[position]
		label := example.Current()
		if label == nil {
			all[position] = comparison{}
			continue
		}

		inputs := comparisonInputs{len(example.Labels), label.At, example.Prediction != nil, asksForBoxes, described}
		if all[position].inputs != inputs {
			all[position] = comparison{inputs: inputs}
			outdated = append(outdated, position)
		}
	}
	lists.ParallelFor(runtime.GOMAXPROCS(0))(len(outdated), func(i int) {
		all[outdated[i]].compare(&l.Examples[outdated[i]], renamed)
	})

	if c.bySpace == nil {
		c.bySpace = map[string][]comparison{}
	}
	c.bySpace[l.Space] = all
	return all
}

// compare takes an answered example. As in a loop's figure, "none of these" is a failure of a classifier.
func (c *comparison) compare(example *state.Example, renamed renaming) {
	label := example.Current()
	if !c.inputs.asksForBoxes {
		c.classes = []string{renamed.present(label.Class)}
		c.isCompared = example.Prediction != nil && label.Annotation == ""
		c.isWrong = c.isCompared && (label.None() || c.classes[0] != renamed.present(example.Prediction.Class))
		return
	}

	item := api.LabelledItem{Label: labelOf(example.Name, label), Prediction: predictionOf(example, true /* boxes */)}
	boxes := report.MarkBoxes(new(renamed.inItem(item)))
	for _, counts := range boxes.Classes {
		if counts.True > 0 {
			c.classes = append(c.classes, counts.Class)
		}
	}
	c.isCompared = boxes.IsCompared()
	c.isWrong = c.isCompared && boxes.Total.Missed+boxes.Total.False > 0
}
