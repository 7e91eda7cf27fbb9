package images

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/drifting"
	"hone/media/description"
	"hone/media/quality/neighbours"
)

// An alert's command shows maxExamples images, each by the first digestBytes of its digest.
const (
	maxExamples = 6
	digestBytes = 4
)

// alert describes a change. Its figures are those of the first measure that has moved.
func (d *dataset) alert(change *drifting.Change, days []day) state.Alert {
	moves := withoutSideEffects(change.Moves)
	move := moves[0]
	words := lists.Map(moves, wordFor)

	first := days[change.FirstDay].versions[0]
	foundIn := days[change.FoundDay].versions
	found := foundIn[len(foundIn)-1]
	changed := fmt.Sprintf("version %d", found.Version)
	if first != found {
		changed = fmt.Sprintf("versions %d to %d", first.Version, found.Version)
	}

	sentences := []string{
		fmt.Sprintf("The photographs of dataset %s have become %s since version %d, which was imported on %s.",
			d.name, strings.Join(words, " and "), first.Version, time.UnixMicro(first.at).UTC().Format(time.DateOnly)),
		fmt.Sprintf("In %s, %s of the measured images are %s than two thirds of the earlier ones; %s is usual.",
			changed, humanize.Percent(move.Share.To), words[0], humanize.Percent(move.Share.From)),
		"The camera, the light or the scene may have changed.",
	}
	alert := state.Alert{
		Key:     strings.ReplaceAll(words[0], " ", "-"),
		Rule:    api.RulePhotographs,
		Command: "hone open " + humanize.ShellQuote(d.examplesPath(move, days[change.FirstDay:change.FoundDay+1])),
		Space:   d.space.Name,
		Dataset: d.name,
	}

	if len(d.followers) == 0 {
		sentences = append(sentences, "No campaign follows this dataset, so the samples do not adapt to it.")
	} else {
		const maxNamed = 2
		sentences = append(sentences, fmt.Sprintf("The samples of %s %s follow this dataset from the next round on.",
			humanize.Plural(len(d.followers), "campaign"), humanize.List(humanize.Abbreviate(d.followers, maxNamed))))
		alert.Campaign = d.followers[0]
	}
	alert.Summary = strings.Join(append(sentences, "The command shows typical examples."), " ")
	return alert
}

func withoutSideEffects(moves []drifting.Move) []drifting.Move {
	var sideEffects []string
	for _, m := range moves {
		sideEffects = append(sideEffects, neighbours.SideEffects[wordFor(m)]...)
	}
	return lists.Filter(moves, func(m drifting.Move) bool { return !slices.Contains(sideEffects, wordFor(m)) })
}

func wordFor(m drifting.Move) string {
	if m.Sign < 0 {
		return neighbours.MeasureWords[m.Measure].Low
	}
	return neighbours.MeasureWords[m.Measure].High
}

// examplesPath returns the page of the web UI that shows typical changed images: the middle ones of those in the
// move's third, from the version that has most of them.
func (d *dataset) examplesPath(m drifting.Move, changed []day) string {
	beyondEdge := func(image description.Measured) float64 {
		return m.Sign * (float64(image.Measures[m.Measure]) - m.Edge)
	}

	var number int
	var examples []description.Measured
	for _, day := range changed {
		for i, images := range day.images {
			inThird := lists.Filter(images, func(image description.Measured) bool { return beyondEdge(image) > 0 })
			if len(inThird) >= len(examples) {
				number = day.versions[i].Version
				examples = inThird
			}
		}
	}

	lists.SortBy(examples, beyondEdge)
	examples = lists.Head(examples[max(0, len(examples)-maxExamples)/2:], maxExamples)
	starts := lists.Map(examples, func(image description.Measured) string {
		return fmt.Sprintf("%x", image.Digest[:digestBytes])
	})
	return fmt.Sprintf("datasets/%s/%d?digests=%s", d.name, number, strings.Join(starts, ","))
}
