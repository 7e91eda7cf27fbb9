package api

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/ranges"
	spaces "hone/loop/space"
)

// Terms in this file: the base is the part of a round that is drawn from the whole space, rather than from a boosted
// slice. A tilt shifts the base's shares towards the levels whose samples score highly. If the tilt has a factor By,
// each level of that factor is a stratum, within which the other factors are tilted.

// Tilt is how sample scores reweight the base of a round.
type Tilt struct {
	Models    []string      `json:"models" doc:"The model versions whose scores were used, and the campaign's tilt_by"`
	Scores    int           `json:"scores" doc:"The number of scores that the tilt was fitted to"`
	By        string        `json:"by,omitempty" doc:"The stratifying factor: scores are ranked, and the other factors tilted, within each of its levels. Its own shares do not change"`
	Explained float64       `json:"explained" doc:"The fraction of the variance of the score ranks that the factors explain"`
	Sentence  string        `json:"sentence" doc:"A one-sentence summary"`
	Levels    []TiltedLevel `json:"levels" doc:"The levels of the tilted factors in the whole base, by descending change; at most 200, those that change most"`
	Within    []TiltedLevel `json:"within,omitempty" doc:"For each level of by, the level that differs most from its tilt in the whole base; at most 200"`
}

// TiltedLevel is the share of a level without and with the tilt, before constraints.
type TiltedLevel struct {
	Factor  string  `json:"factor"`
	Level   string  `json:"level"`
	Stratum string  `json:"stratum,omitempty" example:"digit=4"`
	From    float64 `json:"from"`
	To      float64 `json:"to"`
	Rank    float64 `json:"rank,omitempty" doc:"The mean percentile of the scores of the level's samples, 0 to 1; only in the whole base"`
}

// Advice lists changes to the space that the sample scores suggest. A factor is in at most one of its lists.
type Advice struct {
	Narrow []decide.NarrowRange `json:"narrow" doc:"The numeric factors whose range looks too narrow, or misplaced"`
	Wide   []WideRange          `json:"wide,omitempty" doc:"The numeric factors whose range looks too wide"`
	Camera []CameraRange        `json:"camera,omitempty" doc:"The camera factors whose range should change, in either direction"`
	Apply  string               `json:"apply" doc:"How to apply the edits"`
}

// CameraRange is the suggested range of a camera factor.
type CameraRange struct {
	Factor string  `json:"factor"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

// CameraSentence lists the suggested ranges of the camera factors, or is empty if there are none.
func (a *Advice) CameraSentence() string {
	if len(a.Camera) == 0 {
		return ""
	}
	spans := lists.Map(a.Camera, func(r CameraRange) string {
		return fmt.Sprintf("%s %g to %g", r.Factor, r.Low, r.High)
	})
	return "Suggested ranges for the camera: " + strings.Join(spans, ", ") + "."
}

// WideRange is the advice to narrow a numeric factor, because the accumulated tilt has all but emptied an end of it.
type WideRange struct {
	Factor      string  `json:"factor"`
	PresentLow  float64 `json:"present_low" doc:"The lower edge of the range in the space"`
	PresentHigh float64 `json:"present_high" doc:"The upper edge, likewise"`
	Low         float64 `json:"low" doc:"The suggested lower edge; the present one if that end needs no change"`
	High        float64 `json:"high" doc:"The suggested upper edge, likewise"`
	Share       float64 `json:"share" doc:"The share of the tilted values in the suggested range, without the floor"`
}

// maxTiltedLevels bounds Tilt.Levels and Tilt.Within.
const maxTiltedLevels = 200

// newTilt converts a round's tilt to its API form, or returns nil if it has none.
func newTilt(space *loop.Space, round *loop.Round) *Tilt {
	t := round.Tilt
	if t == nil {
		return nil
	}
	out := &Tilt{Models: t.Models, Scores: t.Scores, Explained: t.Explained, Levels: []TiltedLevel{}}

	within := ""
	if t.By != nil {
		out.By = space.Factors[*t.By].Name
		within = " within each level of " + out.By
	}
	if t.Steps > 0 { // only a tilt that accumulates over the rounds counts steps
		out.Sentence = fmt.Sprintf("%d sample scores of %s tilt the base%s. The tilt accumulates over the rounds, "+
			"and is at step %d.", t.Scores, humanize.List(t.Models), within, t.Steps)
	} else {
		out.Sentence = fmt.Sprintf(
			"%d sample scores of %s tilt the base%s. The factors explain %.0f%% of the variance of their ranks, and pass the permutation test.",
			t.Scores, humanize.List(t.Models), within, 100*t.Explained)
	}

	levels := t.Levels(space, round.Base)
	baseShares := out.setWholeBaseLevels(space, t, levels)
	out.setLargestExcessPerStratum(space, t, levels, baseShares)
	return out
}

// wholeBase is the Stratum of a space.TiltedLevel that describes the whole base.
const wholeBase = -1

func newTiltedLevel(space *loop.Space, l spaces.TiltedLevel) TiltedLevel {
	factor := &space.Factors[l.Factor]
	return TiltedLevel{Factor: factor.Name, Level: factor.Levels[l.Level].Name, From: l.From, To: l.To}
}

// setWholeBaseLevels sets Levels. It returns the tilted shares in the whole base, by factor and level.
func (t *Tilt) setWholeBaseLevels(space *loop.Space, tilt *spaces.Tilt, levels []spaces.TiltedLevel) [][]float64 {
	ranks := make([][]float64, len(space.Factors))
	for _, f := range tilt.Factors {
		ranks[f.Factor] = f.Ranks
	}

	baseShares := make([][]float64, len(space.Factors))
	for _, l := range levels {
		if l.Stratum == wholeBase {
			level := newTiltedLevel(space, l)
			level.Rank = ranks[l.Factor][l.Level]
			t.Levels = append(t.Levels, level)
			baseShares[l.Factor] = append(baseShares[l.Factor], l.To) // a factor's levels come in order
		}
	}

	// Keep the levels that change most in either direction, then order them from the largest rise to the largest fall.
	lists.SortByDescending(t.Levels, func(l TiltedLevel) float64 { return math.Abs(l.To - l.From) })
	t.Levels = lists.Head(t.Levels, maxTiltedLevels)
	lists.SortByDescending(t.Levels, func(l TiltedLevel) float64 { return l.To - l.From })
	return baseShares
}

// setLargestExcessPerStratum sets Within: for each stratum, the level whose share most exceeds that in the whole base.
// Only rises count: of two levels at +0.1 and -0.2, it keeps the first.
func (t *Tilt) setLargestExcessPerStratum(
	space *loop.Space, tilt *spaces.Tilt, levels []spaces.TiltedLevel, baseShares [][]float64,
) {
	excess := func(l spaces.TiltedLevel) float64 { return l.To - baseShares[l.Factor][l.Level] }
	var largest []spaces.TiltedLevel // one for each stratum
	indexOfStratum := map[int]int{}
	for _, l := range levels {
		if l.Stratum == wholeBase {
			continue
		}
		if i, known := indexOfStratum[l.Stratum]; !known {
			indexOfStratum[l.Stratum] = len(largest)
			largest = append(largest, l)
		} else if excess(l) > excess(largest[i]) {
			largest[i] = l
		}
	}

	for _, l := range lists.Head(largest, maxTiltedLevels) {
		level := newTiltedLevel(space, l)
		level.Stratum = space.Describe(loop.Slice{{Factor: *tilt.By, Level: l.Stratum}})
		t.Within = append(t.Within, level)
	}
}

// Extremes returns the n levels whose shares rise most and the n whose shares fall most, by descending change.
func (t *Tilt) Extremes(n int) []TiltedLevel {
	if len(t.Levels) <= 2*n {
		return t.Levels
	}
	return slices.Concat(t.Levels[:n], t.Levels[len(t.Levels)-n:])
}

// newAdvice derives the advice from the round's tilt, or returns nil if there is nothing to advise. A canary is a part
// of the round that tries another policy; if only that part is tilted, its tilt is used.
func newAdvice(space *loop.Space, round *loop.Round) *Advice {
	if round.Tilt == nil && round.Canary != nil {
		round = round.Arm(true) // the canary's part, as a round of its own
	}

	// A space may have many camera factors, so they get only a range each.
	advice := &Advice{Narrow: []decide.NarrowRange{}}
	isCamera := func(factor string) bool { return space.Factors[space.Factor(factor)].Camera != "" }
	extended := map[string]bool{}
	for _, r := range decide.NarrowRanges(space, round) {
		extended[r.Factor] = true
		if isCamera(r.Factor) {
			advice.Camera = append(advice.Camera, CameraRange{Factor: r.Factor, Low: r.Low, High: r.High})
		} else {
			advice.Narrow = append(advice.Narrow, r)
		}
	}

	wide := wideRanges(space, round)
	for _, r := range wide {
		switch {
		case extended[r.Factor]: // that advice covers both ends
		case isCamera(r.Factor):
			advice.Camera = append(advice.Camera, CameraRange{Factor: r.Factor, Low: r.Low, High: r.High})
		default:
			advice.Wide = append(advice.Wide, r)
		}
	}
	if len(extended)+len(wide) == 0 {
		return nil
	}

	advice.Apply = fmt.Sprintf("Edit the document of space %s@%d, store it with hone space put FILE, and create a new "+
		"campaign: a campaign keeps the levels that it started with.", space.Name, round.SpaceVersion)
	if len(wide) > 0 {
		advice.Apply += " For a document with the latest tilt's ranges and shares: hone space show --fitted " +
			round.Campaign
	}
	return advice
}

// wideRanges returns the advice for each numeric factor of which the tilt has all but emptied an end. The shares are
// rounded to whole percentages.
func wideRanges(space *loop.Space, round *loop.Round) (out []WideRange) {
	factors, _ := ranges.Fit(space, round) // an invalid round gets no advice
	for _, f := range factors {
		if low, high, narrowed := f.Range(); narrowed {
			presentLow, presentHigh := spaces.Extent(f.Factor)
			out = append(out, WideRange{
				Factor:      f.Name,
				PresentLow:  presentLow,
				PresentHigh: presentHigh,
				Low:         low.Value,
				High:        spaces.Inclusive(f.Factor, high.Value),
				Share:       math.Round(100*f.Tilted.Mass(low.Position, high.Position)) / 100,
			})
		}
	}
	return out
}
