package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// A slice's anchor is its failure rate when it was first boosted. Progress is measured against it.

// glareCampaign is a campaign in looptest.Shapes in which only nearGlare fails often.
type glareCampaign struct {
	t    *testing.T
	last *space.Round
	// shares holds the share of nearGlare's component, by round number.
	shares map[int]float64
}

// newGlareCampaign decides round 1, which has no evidence.
func newGlareCampaign(t *testing.T) *glareCampaign {
	return &glareCampaign{t: t, last: decideFirstRound(t, nil), shares: map[int]float64{}}
}

// run decides one more round for each failure rate of nearGlare.
func (c *glareCampaign) run(rates ...float64) {
	c.t.Helper()
	s := looptest.Shapes()
	for _, rate := range rates {
		e := plantedEvidence(c.t, s, 6000, .04, sliceRates{"light=glare scale=near": rate})
		c.last = mustDecide(c.t, s, newPolicy(), c.last, e, newBudget(c.last.Number+1, 1500))
		c.shares[c.last.Number] = componentShare(c.last, nearGlare(c.t))
	}
}

// runWithoutProgress decides rounds up to the given number, in all of which nearGlare fails in 80% of its rows.
func (c *glareCampaign) runWithoutProgress(lastRound int) {
	c.t.Helper()
	c.run(slices.Repeat([]float64{.8}, lastRound-c.last.Number)...)
}

func (c *glareCampaign) memory() *space.Remembered {
	c.t.Helper()
	return mustRemember(c.t, c.last, nearGlare(c.t))
}

func mustRemember(t testing.TB, r *space.Round, slice space.Slice) *space.Remembered {
	t.Helper()
	entry := findMemoryEntry(&r.Memory, slice)
	if entry == nil {
		t.Fatalf("round %d does not remember %v: %+v", r.Number, slice, r.Memory)
	}
	return entry
}

// No single round's improvement counts as progress, but their sum since the anchor does.
func TestASliceThatImprovesSlowlyKeepsItsBoost(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newGlareCampaign(t)

	for i := range 9 {
		c.run(.85 - .07*float64(i))
	}

	checkEqual(t, "quarantined", c.memory().Quarantined, false)
	checkEqual(t, "round of the anchor", c.memory().Round, 2)
	for number := 2; number <= 6; number++ {
		checkAtLeast(t, fmt.Sprint("share in round ", number), c.shares[number], .03)
	}
}

func TestASliceThatNeverImprovesIsQuarantined(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newGlareCampaign(t)

	c.runWithoutProgress(8)

	checkEqual(t, "quarantined", c.memory().Quarantined, true)
	checkAtMost(t, "damping factor", c.memory().Damping, .25)
	checkNote(t, c.last, "light=glare ∧ scale=near failed")
	checkNote(t, c.last, "it is quarantined")
	t.Run("it keeps a trickle of 2% of its share", func(t *testing.T) {
		checkAtLeast(t, "share when first boosted", c.shares[2], .1)
		checkBetween(t, "share in quarantine", c.shares[8], .002, .0031)
		reason := mustHaveComponent(t, c.last, nearGlare(t)).Reason
		checkContains(t, reason.Sentence, "is in quarantine until round 9; a trickle of")
	})
	t.Run("its rows leave the search, so no wider or narrower slice replaces it", func(t *testing.T) {
		checkNoOtherSlice(t, c.last, nearGlare(t))
	})
}

// checkNoOtherSlice checks that no slice but the given one has a training component.
func checkNoOtherSlice(t *testing.T, r *space.Round, slice space.Slice) {
	t.Helper()
	for _, c := range sliceComponents(r) {
		if !c.Slice.Equal(slice) {
			t.Errorf("got a component of %v, want only %v", c.Slice, slice)
		}
	}
}

func TestASliceThatStillFailsAfterQuarantineReturnsToIt(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newGlareCampaign(t)

	c.runWithoutProgress(11)

	checkBetween(t, "damped share when the quarantine ends", c.shares[9], .02, .045)
	checkAtMost(t, "share two rounds later", c.shares[11], .0076)
	checkEqual(t, "quarantined", c.memory().Quarantined, true)
}

func TestASliceThatImprovesAfterQuarantineIsBoostedAgain(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newGlareCampaign(t)
	c.runWithoutProgress(8)

	c.run(.3, .3, .3)

	checkEqual(t, "quarantined", c.memory().Quarantined, false)
	checkEqual(t, "improved", c.memory().Improved, true)
	checkAtLeast(t, "damping factor", c.memory().Damping, .5)
	checkIncreasing(t, "shares in rounds 9 and 11", c.shares[9], c.shares[11])
	checkNoNote(t, c.last, "quarantine")
}

func TestAFixedSliceThatFailsAgainIsBoostedWithANewAnchor(t *testing.T) {
	t.Parallel()
	c := newGlareCampaign(t)
	c.run(.8, .3, .04, .04, .04)

	c.run(.7)

	checkEqual(t, "share while fixed", c.shares[6], 0)
	checkAtLeast(t, "share when it fails again", c.shares[7], .05)
	checkEqual(t, "damping factor", c.memory().Damping, 1)
	checkEqual(t, "round of the anchor", c.memory().Round, 7)
	checkAtLeast(t, "failure rate of the anchor", c.memory().AnchorFailures/c.memory().AnchorRows, .3)
	checkNote(t, c.last, "had been fixed and fails again")
}

// assessProgress runs the progress check of round 9 on the entries, which it updates in place.
func assessProgress(s *space.Space, e *evidence.Evidence, entries []space.Remembered) *decision {
	d := &decision{
		space:    s,
		policy:   newPolicy(),
		evidence: e,
		round:    &space.Round{Memory: space.Memory{Slices: entries}},
		budget:   space.Budget{Number: 9},
	}
	d.checkProgress(d.objectives())
	return d
}

func TestProgressDoublesTheDampingFactorAndItsAbsenceHalvesIt(t *testing.T) {
	type counts struct{ failures, rows int64 }
	for name, c := range map[string]struct {
		anchor, now counts
		// samples counts the slice's samples, and judged those that it had at its last assessment.
		samples, judged uint64
		before, want    float64
		quarantined     bool
	}{
		"progress":                     {counts{80, 100}, counts{40, 100}, 200, 0, .5, 1, false},
		"never above 1":                {counts{80, 100}, counts{40, 100}, 200, 0, 1, 1, false},
		"no progress":                  {counts{80, 100}, counts{80, 100}, 200, 0, 1, .5, false},
		"worse":                        {counts{20, 100}, counts{80, 100}, 200, 0, 1, .5, false},
		"no progress twice":            {counts{80, 100}, counts{80, 100}, 200, 150, .5, .25, true},
		"never below damping.least":    {counts{80, 100}, counts{80, 100}, 200, 150, .06, .05, true},
		"a drop of under eight points": {counts{8e5, 1e6}, counts{730_000, 1e6}, 200, 0, 1, .5, false},
		"a low rate that has halved":   {counts{70, 1000}, counts{30, 1000}, 200, 0, .5, 1, false},
		"within two standard errors":   {counts{16, 20}, counts{12, 20}, 200, 0, 1, .5, false},
		"too few samples to assess":    {counts{80, 100}, counts{80, 100}, 99, 0, 1, 1, false},
		"too few rows to assess":       {counts{80, 100}, counts{14, 14}, 200, 0, 1, 1, false},
		"no new samples to assess":     {counts{80, 100}, counts{80, 100}, 200, 200, 1, 1, false},
		"no anchor":                    {counts{0, 0}, counts{80, 100}, 200, 0, 1, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			entries := []space.Remembered{{
				Slice:          levelSlice(0, 0),
				Round:          1,
				AnchorRows:     float64(c.anchor.rows),
				AnchorFailures: float64(c.anchor.failures),
				Samples:        c.samples,
				Judged:         c.judged,
				Damping:        c.before,
			}}
			e := sortedEvidence(
				realLine(c.now.rows, c.now.failures, 0),
				realLine(1000, 1000, 1),         // another slice does not count
				aged(1, realLine(1000, 500, 0)), // nor does an earlier model version
			)

			assessProgress(looptest.OneFactor(2), e, entries)
			got := entries[0]
			assessProgress(looptest.OneFactor(2), e, entries)

			checkEqual(t, "damping factor", got.Damping, c.want)
			checkEqual(t, "quarantined", got.Quarantined, c.quarantined)
			checkEqual(t, "has a sentence", got.Sentence != "", c.want < c.before || c.quarantined)
			checkEqual(t, "rows of the anchor", got.AnchorRows, float64(c.anchor.rows))
			checkEqual(t, "failures of the anchor", got.AnchorFailures, float64(c.anchor.failures))
			checkEqual(t, "damping factor after assessing the same samples again", entries[0].Damping, got.Damping)
		})
	}
}

// assessRealAndSynthetic assesses a slice with a damping factor of 0.5, which failed in 80% of 100 synthetic rows and
// of realAnchorRows real ones. Now it has 100 rows of each kind, with the given failures.
func assessRealAndSynthetic(realAnchorRows float64, realFailures, syntheticFailures int64) space.Remembered {
	entries := []space.Remembered{{
		Slice:          levelSlice(0, 0),
		Round:          1,
		AnchorRows:     100 + realAnchorRows,
		AnchorFailures: .8 * (100 + realAnchorRows),
		RealRows:       realAnchorRows,
		RealFailures:   .8 * realAnchorRows,
		Samples:        200,
		Damping:        .5,
	}}
	e := sortedEvidence(realLine(100, realFailures, 0), syntheticLine(100, syntheticFailures, 0))
	assessProgress(looptest.OneFactor(2), e, entries)
	return entries[0]
}

func TestProgressOnRealRowsCountsWhateverSyntheticRowsShow(t *testing.T) {
	for name, syntheticFailures := range map[string]int64{"synthetic rows improve": 40, "synthetic rows do not": 80} {
		t.Run(name, func(t *testing.T) {
			got := assessRealAndSynthetic(100, 40, syntheticFailures)

			checkEqual(t, "damping factor", got.Damping, 1)
			checkEqual(t, "sentence", got.Sentence, "")
		})
	}
}

func TestProgressOnSyntheticRowsAloneIsReportedAsNotTransferring(t *testing.T) {
	got := assessRealAndSynthetic(100, 80, 40)

	checkEqual(t, "damping factor", got.Damping, .25)
	checkContains(t, got.Sentence, "does not transfer",
		"is fixed in synthetic and unchanged in real rows, "+
			"which failed 80% in round 1 and 80% in round 9, after 200 samples")
}

func TestALackOfProgressOnAllRowsIsNotBlamedOnTransfer(t *testing.T) {
	got := assessRealAndSynthetic(100, 80, 80)

	checkEqual(t, "damping factor", got.Damping, .25)
	checkContains(t, got.Sentence, "failed 80% when first boosted")
	checkEqual(t, "the sentence blames transfer", strings.Contains(got.Sentence, "does not transfer"), false)
}

func TestWithoutARealAnchorAllRowsShowProgress(t *testing.T) {
	got := assessRealAndSynthetic(0, 80, 20)

	checkEqual(t, "damping factor", got.Damping, 1)
	checkEqual(t, "sentence", got.Sentence, "")
}

func TestTheFirstRealRowsOfASliceBecomeItsRealAnchor(t *testing.T) {
	got := assessRealAndSynthetic(0, 80, 20)

	checkEqual(t, "rows of the real anchor", got.RealRows, 100)
	checkEqual(t, "failures of the real anchor", got.RealFailures, 80)
}

func TestQuarantineLeavesTheRowsOfAnImprovingSubSliceInTheSearch(t *testing.T) {
	s := looptest.OneFactor(2)
	s.Factors = append(s.Factors, looptest.Categorical("g", "a", .5, "b", .5))
	wide := levelSlice(0, 0)
	narrow := wide.With(space.Predicate{Factor: 1, Level: 0})
	overlapping := levelSlice(1, 0)

	for name, c := range map[string]struct {
		other      space.Remembered
		narrowRows float64 // that stay in the search
	}{
		"the sub-slice improves":         {space.Remembered{Slice: narrow, Improved: true}, 100},
		"the sub-slice does not improve": {space.Remembered{Slice: narrow}, 0},
		"the sub-slice is quarantined":   {space.Remembered{Slice: narrow, Improved: true, Quarantined: true}, 0},
		"an overlapping slice improves":  {space.Remembered{Slice: overlapping, Improved: true}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			stalled := space.Remembered{
				Slice:          wide,
				Round:          1,
				AnchorRows:     100,
				AnchorFailures: 40,
				Samples:        200,
				Judged:         150,
				Damping:        .5,
				Improved:       true,
			}
			entries := []space.Remembered{stalled, c.other}
			e := sortedEvidence(
				syntheticLine(100, 40, 0, 0),
				syntheticLine(100, 40, 0, 1),
				syntheticLine(100, 40, 1, 0),
			)

			d := assessProgress(s, e, entries)

			if got := entries[0]; !got.Quarantined || got.Damping != .25 || got.Sentence == "" {
				t.Errorf("got %+v, want quarantine with a damping factor of 0.25 and a sentence", got)
			}
			for _, afterSearch := range []bool{false, true} {
				lines := evidence.NewWeightedLines(d.objectives()[0].evidence, 1, 1)
				tally := evidence.CountSlices(s, d.policy.Search, lines, nil)
				if afterSearch {
					tally.Significant(.4, 0)
				}
				tally.Remove(wide, d.improvingInside(wide)...)
				checkEqual(t, "rows left in the sub-slice", tally.CountSlice(narrow).N, c.narrowRows)
				checkEqual(t, "rows left in all", tally.CountSlice(nil).N, 100+c.narrowRows)
			}
		})
	}
}

// runIdleRounds returns rounds 2 to maxIdleRounds+3 of a campaign without evidence, whose policy never ends a
// quarantine. Round 1 damped nearGlare and quarantined light=low.
func runIdleRounds(t *testing.T) (p *Policy, rounds []*space.Round) {
	s := looptest.Shapes()
	p = newPolicy()
	p.Damping.Reopen = 0
	damped := space.Remembered{
		Slice:          nearGlare(t),
		Round:          1,
		AnchorRows:     100,
		AnchorFailures: 50,
		Samples:        500,
		Judged:         500,
		Damping:        .5,
		Sentence:       "it was damped in round 1",
	}
	quarantined := damped
	quarantined.Slice = looptest.Slice(t, s, "light", "low")
	quarantined.Damping = .25
	quarantined.Quarantined = true
	quarantined.Sentence = "it is quarantined"

	r := &space.Round{Campaign: "c", Number: 1, SpaceVersion: s.Version}
	r.Memory.Slices = []space.Remembered{quarantined, damped}
	for number := 2; number <= maxIdleRounds+3; number++ {
		r = mustDecide(t, s, p, r, nil, newBudget(number, 1500))
		rounds = append(rounds, r)
	}
	return p, rounds
}

// Otherwise the memory would grow with every slice that was ever boosted.
func TestASliceWithoutSamplesIsEventuallyForgotten(t *testing.T) {
	_, rounds := runIdleRounds(t)

	for _, r := range rounds[:maxIdleRounds] {
		entry := mustRemember(t, r, nearGlare(t))
		checkEqual(t, "idle rounds", entry.Idle, r.Number-1)
		checkEqual(t, "damping factor", entry.Damping, .5)
	}
	for _, r := range rounds[maxIdleRounds:] {
		checkEqual(t, fmt.Sprint("entry in round ", r.Number), findMemoryEntry(&r.Memory, nearGlare(t)), nil)
	}
}

func TestAQuarantinedSliceIsNeverForgotten(t *testing.T) {
	_, rounds := runIdleRounds(t)

	for _, r := range rounds {
		mustRemember(t, r, looptest.Slice(t, looptest.Shapes(), "light", "low"))
	}
}

func TestLaterRoundsRepeatTheNoteOfAQuarantineButNotThatOfDamping(t *testing.T) {
	_, rounds := runIdleRounds(t)

	for _, r := range rounds {
		if got := notesWith(r); !slices.Equal(got, []string{"it is quarantined"}) {
			t.Errorf("round %d: got notes %q, want only that of the quarantine", r.Number, got)
		}
	}
}

func TestARoundWithoutTrainingSamplesDoesNotCountAsIdle(t *testing.T) {
	p, rounds := runIdleRounds(t)

	for _, previous := range rounds {
		b := newBudget(previous.Number+1, 0)
		b.Evaluation.Target = 10
		r := mustDecide(t, looptest.Shapes(), p, previous, nil, b)

		if before := findMemoryEntry(&previous.Memory, nearGlare(t)); before != nil {
			checkEqual(t, "idle rounds", mustRemember(t, r, nearGlare(t)).Idle, before.Idle)
		}
	}
}
