package monitoring

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/internal/humanize"
	"hone/internal/lists"
)

const (
	photographRule = "photographs"
	// PhotographsPerDay is the number of images that count as a day. Smaller versions are pooled.
	PhotographsPerDay = 20
	// An alert's command shows shownPhotographs images, each by the first shownDigestBytes of its digest.
	shownPhotographs = 6
	shownDigestBytes = 4
)

// Photographs are the recent imports of a dataset.
type Photographs struct {
	Dataset string
	// Versions has the oldest first.
	Versions []PhotographVersion
	// Followers are the running campaigns whose tilt follows the dataset.
	Followers []string
	// IsOfLoop omits the dates of the imports, because a nightly loop dates a change by its nights.
	IsOfLoop bool
	// MeasureWords names both directions of each measure. SideEffects lists, for such a word, the others that its cause
	// may also bring about.
	MeasureWords []struct{ Low, High string }
	SideEffects  map[string][]string
}

// PhotographVersion has the measured images of one import. At is its time in Unix microseconds.
type PhotographVersion struct {
	Version int
	At      int64
	Images  []Photograph
}

// Photograph is an image with a value for each measure.
type Photograph struct {
	Digest   [32]byte
	Measures []float32
}

// PhotographAlerts returns an open alert for each way in which the latest images are unlike the earlier ones. It has no
// Since, so that it continues a stored alert which an erasure has just interrupted.
func PhotographAlerts(p *Photographs) (found []Alert) {
	days := p.days()
	for _, change := range imageChanges(lists.Map(days, photographDay.measures)) {
		// Images that keep moving in one direction are one problem, which has the figures of its latest change.
		alert := p.alert(&change, days)
		if earlier := lists.Find(found, func(a *Alert) bool { return a.Key == alert.Key }); earlier != nil {
			*earlier = alert
		} else {
			found = append(found, alert)
		}
	}
	return found
}

// photographDay is a version with enough images, or several smaller ones.
type photographDay []PhotographVersion

func (d photographDay) images() (all []Photograph) {
	for _, v := range d {
		all = append(all, v.Images...)
	}
	return all
}

func (d photographDay) measures() imageMeasures {
	images := d.images()
	return lists.Tabulate(len(images[0].Measures), func(measure int) []float64 {
		return lists.Map(images, func(image Photograph) float64 { return float64(image.Measures[measure]) })
	})
}

// days pools the small versions. The last ones may not fill a day yet.
func (p *Photographs) days() (days []photographDay) {
	var next photographDay
	for _, v := range p.Versions {
		if len(v.Images) > 0 {
			next = append(next, v)
		}
		if len(next.images()) >= PhotographsPerDay {
			days = append(days, next)
			next = nil
		}
	}
	return days
}

// alert describes a change. Its figures are those of the first measure that has moved.
func (p *Photographs) alert(change *imageChange, days []photographDay) Alert {
	moves := p.withoutSideEffects(change.Moves)
	move := moves[0]
	words := lists.Map(moves, p.wordFor)

	first := days[change.FirstDay][0]
	foundIn := days[change.FoundDay]
	found := foundIn[len(foundIn)-1]
	changed := fmt.Sprintf("version %d", found.Version)
	if first.Version != found.Version {
		changed = fmt.Sprintf("versions %d to %d", first.Version, found.Version)
	}

	imported := ", which was imported on " + time.UnixMicro(first.At).UTC().Format(time.DateOnly)
	if p.IsOfLoop {
		imported = ""
	}

	sentences := []string{
		fmt.Sprintf("The photographs of dataset %s have become %s since version %d%s.",
			p.Dataset, strings.Join(words, " and "), first.Version, imported),
		fmt.Sprintf("In %s, %s of the measured images are %s than two thirds of the earlier ones; %s is usual.",
			changed, humanize.Percent(move.Share.To), words[0], humanize.Percent(move.Share.From)),
		"The camera, the light or the scene may have changed.",
	}
	alert := Alert{
		Key:     strings.ReplaceAll(words[0], " ", "-"),
		Rule:    photographRule,
		Command: "hone open " + humanize.ShellQuote(p.examplesPath(move, days[change.FirstDay:change.FoundDay+1])),
	}

	if len(p.Followers) == 0 {
		sentences = append(sentences, "No campaign follows this dataset, so the samples do not adapt to it.")
	} else {
		const maxNamed = 2
		sentences = append(sentences, fmt.Sprintf("The samples of %s %s follow this dataset from the next round on.",
			humanize.Plural(len(p.Followers), "campaign"), humanize.List(humanize.Abbreviate(p.Followers, maxNamed))))
	}
	alert.Summary = strings.Join(append(sentences, "The command shows typical examples."), " ")
	return alert
}

func (p *Photographs) withoutSideEffects(moves []imageMove) []imageMove {
	var sideEffects []string
	for _, m := range moves {
		sideEffects = append(sideEffects, p.SideEffects[p.wordFor(m)]...)
	}
	return lists.Filter(moves, func(m imageMove) bool { return !slices.Contains(sideEffects, p.wordFor(m)) })
}

func (p *Photographs) wordFor(m imageMove) string {
	if m.Sign < 0 {
		return p.MeasureWords[m.Measure].Low
	}
	return p.MeasureWords[m.Measure].High
}

// examplesPath returns the page of the web UI that shows typical changed images: the middle ones of those in the
// move's third, from the version that has most of them.
func (p *Photographs) examplesPath(m imageMove, changed []photographDay) string {
	beyondEdge := func(image Photograph) float64 {
		return m.Sign * (float64(image.Measures[m.Measure]) - m.Edge)
	}

	var number int
	var examples []Photograph
	for _, day := range changed {
		for _, v := range day {
			inThird := lists.Filter(v.Images, func(image Photograph) bool { return beyondEdge(image) > 0 })
			if len(inThird) >= len(examples) {
				number = v.Version
				examples = inThird
			}
		}
	}

	lists.SortBy(examples, beyondEdge)
	examples = lists.Head(examples[max(0, len(examples)-shownPhotographs)/2:], shownPhotographs)
	starts := lists.Map(examples, func(image Photograph) string {
		return fmt.Sprintf("%x", image.Digest[:shownDigestBytes])
	})
	return fmt.Sprintf("datasets/%s/%d?digests=%s", p.Dataset, number, strings.Join(starts, ","))
}
