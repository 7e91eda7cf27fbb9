package gate

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// reviewedStore holds reviewed samples, and no reference samples.
type reviewedStore struct {
	MemoryReferences
	samples []*Sample
	err     error
}

func (r reviewedStore) reviewedSamples(context.Context, string, *loop.Space, []loop.Digest) iter.Seq2[*Sample, error] {
	return func(yield func(*Sample, error) bool) {
		for _, s := range r.samples {
			if !yield(s, r.err) {
				return
			}
		}
	}
}

// C30: after a change of version, a threshold that reviewers had set is rebuilt, or the gate does not judge.
func TestNewVersionRescoresReviewedSamplesC30(t *testing.T) {
	space := &world(t).Space

	// Two checks share a budget of 0.1, so each needs 19 scores; a single check needs 9.
	for name, c := range map[string]struct {
		reviewed, erased int
		lackedBlur       bool
		readErr          error
		threshold        float64
		problem          string
	}{
		"all samples remain":     {reviewed: 19, threshold: 19},
		"enough samples remain":  {reviewed: 21, erased: 2, threshold: 21},
		"too few samples remain": {reviewed: 19, erased: 1, problem: "light=low needs 19 valid samples, but only 18"},
		"no sample remains":      {reviewed: 19, erased: 19, problem: "but only 0"},
		"it had no threshold":    {reviewed: 18, erased: 1},
		"a new check":            {reviewed: 19, lackedBlur: true, threshold: 19},
		"a new check needs more": {reviewed: 9, lackedBlur: true, problem: "needs 19 valid samples, but only 9"},
		"reading fails":          {reviewed: 19, readErr: errors.New("the lake is down"), problem: "the lake is down"},
	} {
		t.Run(name, func(t *testing.T) {
			gating := meterGating(`{"by":["light"],"reference":"real"}`, 0.1)
			reviewed := loop.Reviewed{
				Gates:  "format@1,meter@0+" + gating.Setups["meter"].ID(),
				Levels: map[string]string{"light": "low"},
				Scores: []loop.Score{{Name: "meter.review", Value: 1}, {Name: "meter.noise", Value: 1000}},
			}
			if !c.lackedBlur {
				reviewed.Scores = append(reviewed.Scores, loop.Score{Name: "meter.blur"})
			}
			store := reviewedStore{MemoryReferences: MemoryReferences{"real": nil}, err: c.readErr}
			for i := 1; i <= c.reviewed; i++ {
				sample := metered(space, low, float64(i), 0)
				sample.Digest = loop.Digest{byte(i)}
				gating.Reviewed = append(gating.Reviewed, reviewed)
				gating.Digests = append(gating.Digests, sample.Digest)
				if i > c.erased {
					store.samples = append(store.samples, sample)
				}
			}
			stage := New(Options{Gates: []Gate{meter{}}, References: store})
			defer stage.Close()

			names := []string{"meter"}
			loaded, err := stage.Load(t.Context(), space, names, gating)
			if c.problem != "" {
				status := stage.Status(space, names, gating, false)[0]
				if !strings.Contains(fmt.Sprint(err), c.problem) || status.State != api.GateFailed {
					t.Errorf("got %v and %+v, want %q", err, status, c.problem)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := loaded.Gates[0].(*Calibrated).Thresholds("light=low")[0]; got.Value != c.threshold {
				t.Errorf("got %+v, want the threshold %v", got, c.threshold)
			}
		})
	}
}

func TestOriginOfScores(t *testing.T) {
	c := configuredGate{gate: meter{}}
	for gates, want := range map[string]scoreOrigin{
		"blank@1,meter@1":  currentScores,
		"meter@10":         outdatedScores,
		"meter@1+cuda":     outdatedScores,
		"meter":            outdatedScores,
		"meter@0+5d41402a": unrelatedScores,
		"meters@0":         unrelatedScores,
	} {
		if got := c.originOf(gates); got != want {
			t.Errorf("%s: got %d, want %d", gates, got, want)
		}
	}
}
