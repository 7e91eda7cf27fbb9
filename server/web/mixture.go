package web

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/server/report/describe"
)

// Bounds of a decision's lists.
const (
	maxParts       = 24
	maxLevelShifts = 8
	maxNotes       = 8
)

// mixture is a round's training mixture with its reasons. A mixture divides the round's samples among components: the
// base, which is drawn from the whole space, and slices that get extra samples. A tilt shifts the base towards the
// scenarios of high-scoring samples.
type mixture struct {
	*api.Decision
	Round int
	// Previous and Next are the URLs of the neighbouring rounds, if any.
	Previous, Next string
	Parts          []mixturePart
	Omitted        int          // the parts beyond maxParts
	Floored        []levelShift // the levels that are rare in the target, and that the policy raises
	Remarks        []string     // set by the caller: see remarks
	// Releases are those of the generator that made the round's samples. See [mixture.loadReleases].
	Releases deferred[[]string]
}

// mixturePart combines the components of a mixture that have the same slice. quota_by and canaries create several. In a
// round with a canary, Why has a line for each arm.
type mixturePart struct {
	Name, URL, Why string
	Slice          map[string]string
	Share          float64
	Samples        uint64
}

// levelShift is a level whose share differs between two distributions.
type levelShift struct {
	Name, URL string
	From, To  float64
}

// mixture returns the mixture of the round in the request's URL, or of the latest round. It is nil before the first.
func (f *campaignFrame) mixture() (*mixture, error) {
	round, err := f.r.intParameter("round")
	if err != nil {
		return nil, err
	}

	m := &mixture{Round: cmp.Or(round, f.Round)}
	m.Decision, err = f.decision(m.Round)
	if m.Decision == nil {
		return nil, err
	}
	if m.Round > 1 {
		m.Previous = f.r.with("round", strconv.Itoa(m.Round-1)) + "#mixture"
	}
	if m.Round < f.Round {
		m.Next = f.r.with("round", strconv.Itoa(m.Round+1)) + "#mixture"
	}

	parts := f.parts(m.Decision)
	m.Parts = lists.Head(parts, maxParts)
	m.Omitted = len(parts) - len(m.Parts)
	if m.Tilt == nil { // a tilt may lower a level that the floor has raised
		m.Floored = f.flooredLevels(m.Decision)
	}
	return m, nil
}

// loadReleases starts loading m.Releases. m may be nil.
func (m *mixture) loadReleases(f *campaignFrame, loader *deferredLoader) {
	if m == nil {
		return
	}

	// The key changes when the campaign stops generating, so that the final list is not delayed.
	key := []any{"releases", f.Name, f.Seed, m.Round, f.State, f.Wait.Code}
	m.Releases.load(loader, func(ctx context.Context) ([]string, error) {
		return cached(ctx, f.r, revisionAt(f.Sequence), key, func(ctx context.Context) ([]string, error) {
			round, err := f.r.API.RoundWithGenerators(ctx, f.Name, m.Round)
			return cmp.Or(round.Decision, new(api.Decision)).Generators, err
		})
	})
}

// Origin names the round's policy versions and models, and the releases of its generator once they have loaded.
func (m *mixture) Origin() string {
	d := *m.Decision // the cache shares the original
	if m.Releases.Value != nil {
		d.Generators = *m.Releases.Value
	}
	return describe.Origin(&d)
}

// Ranges describes the advice on the ranges of the space, or returns nil if there is none.
func (m *mixture) Ranges() *describe.Document { return describe.Advice(m.Advice, math.MaxInt) }

// Target describes the round's target, or returns nil unless it follows deployment.
func (m *mixture) Target() *describe.Document { return describe.FollowedTarget(m.Decision) }

// RecentPhotographs describes the photographs that have steered the round, or returns nil.
func (m *mixture) RecentPhotographs() *describe.Document { return describe.Photographs(m.Decision) }

// OnlyTilted reports whether the round is a tilted base and nothing else, so that its parts say nothing.
func (m *mixture) OnlyTilted() bool {
	return m.Tilt != nil && m.Canary == nil && len(m.Parts) == 1 && len(m.Parts[0].Slice) == 0
}

// parts lists a decision's training components by slice: those of the whole space first, and then by descending share.
func (f *campaignFrame) parts(d *api.Decision) (parts []mixturePart) {
	indexByName := map[string]int{}
	for _, c := range describe.Parts(d) {
		if _, listed := indexByName[c.Name]; !listed {
			indexByName[c.Name] = len(parts)
			parts = append(parts, mixturePart{Name: c.Name, URL: f.SliceURL(c.Slice), Slice: c.Slice})
		}

		part := &parts[indexByName[c.Name]]
		part.Share += c.Share
		part.Samples += c.Quota
		part.Why = f.addReason(part.Why, &c, d)
	}

	slices.SortStableFunc(parts, func(a, b mixturePart) int {
		// min(len, 1) is 0 for the whole space, and 1 for every slice.
		return cmp.Or(cmp.Compare(min(len(a.Slice), 1), min(len(b.Slice), 1)), cmp.Compare(b.Share, a.Share))
	})
	return parts
}

// addReason adds a component's reason to those of its slice. With a canary, each arm has its own reason and figures.
func (f *campaignFrame) addReason(reasons string, c *api.Component, d *api.Decision) string {
	if d.Canary == nil {
		return cmp.Or(reasons, f.explain(c, d))
	}

	arm := "Policy " + humanize.Versioned(d.Policy, d.PolicyVersion)
	if c.Canary {
		arm = "Canary " + humanize.Versioned(d.Policy, d.Canary.PolicyVersion)
	}
	return strings.TrimSpace(reasons + "\n" + arm + ", " + plural(float64(c.Quota), "sample") + ". " + f.explain(c, d))
}

// explain returns a sentence that says why a round has a component.
func (f *campaignFrame) explain(c *api.Component, d *api.Decision) string {
	isTilted := d.Tilt != nil
	if c.Canary && d.Canary != nil {
		isTilted = d.Canary.Tilt != nil
	}

	switch {
	case len(c.Positions) > 0:
		return "These scenarios were submitted."
	case c.Reason != nil:
		return trimSliceName(c.Name, describe.Reason(c))
	case f.Policy == "":
		return "Requested in the campaign's document."
	case c.Replay:
		return "Scenarios near the real examples on which the model failed."
	case c.Rows > 0:
		return "One sample for each of " + plural(float64(c.Rows), "combination") + " of levels."
	case c.Over == string(space.OverCurriculum):
		return "Drawn from the whole space, with larger shares for the levels that the evidence favours."
	case len(c.Slice) == 0 && isTilted:
		return "The base: drawn from the whole space, and tilted by the sample scores: levels whose samples score high get larger shares."
	case len(c.Slice) == 0:
		return "The base: drawn from the whole space."
	}

	return ""
}

// trimSliceName shortens a sentence that starts with the name of the slice next to which it is shown.
func trimSliceName(name, text string) string {
	if rest, ok := strings.CutPrefix(text, name+" "); ok {
		return sentence(rest)
	}
	return text
}

// sliceName formats a slice.
func sliceName(slice map[string]string) string {
	return cmp.Or(strings.Join(api.Where(slice), " ∧ "), "everything")
}

// remarks returns what a decision did not boost, or damped (boosted less), and why. The latter is in d.Memory, which is
// what the policy remembers of each slice from earlier rounds.
func remarks(d *api.Decision, hasControl bool) (out []string) {
	out = roundnote.Show(d.Notes, d.CodedNotes, roundnote.Context{Tilted: d.Tilt != nil, HasControl: hasControl})
	for _, m := range d.Memory {
		repeatsIt := func(note string) bool { return strings.Contains(note, m.Sentence) }
		if m.Sentence != "" && !slices.ContainsFunc(out, repeatsIt) {
			out = append(out, m.Sentence)
		}
	}
	out = lists.Map(lists.Head(out, maxNotes), describe.Reword)

	if c := d.Canary; c != nil {
		arm := api.Decision{Notes: c.Notes, CodedNotes: c.CodedNotes, Tilt: c.Tilt, Memory: c.Memory}
		for _, remark := range remarks(&arm, hasControl) {
			if !slices.Contains(out, remark) {
				out = append(out, "In the canary's arm: "+remark)
			}
		}
	}
	return out
}

// flooredLevels lists the levels that the policy's floor (a minimum share) raises above their target.
func (f *campaignFrame) flooredLevels(d *api.Decision) (shifts []levelShift) {
	for _, marginal := range d.Base {
		for _, l := range marginal.Levels {
			if l.Share > l.Target {
				shifts = append(shifts, f.levelShift(marginal.Factor, l.Level, l.Target, l.Share))
			}
		}
	}
	return largestShifts(shifts)
}

func (f *campaignFrame) levelShift(factor, level string, from, to float64) levelShift {
	return levelShift{Name: factor + "=" + level, URL: f.SliceURL(map[string]string{factor: level}), From: from, To: to}
}

// minShift is the smallest change of a share that is shown.
const minShift = 0.005

// largestShifts returns the shifts that change most, and by at least [minShift].
func largestShifts(shifts []levelShift) []levelShift {
	size := func(s levelShift) float64 { return math.Abs(s.To - s.From) }
	shifts = slices.DeleteFunc(shifts, func(s levelShift) bool { return size(s) < minShift })
	lists.SortByDescending(shifts, size)
	return lists.Head(shifts, maxLevelShifts)
}
