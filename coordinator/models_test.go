package coordinator_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"hone/coordinator"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/tests/coordinatortest"
)

// byName judges a campaign by the versions that are called after it; foreign ones were
// evaluated on another campaign's set, too.
type byName struct {
	asked int
	// last has the versions of the latest lookup.
	last map[string][]string
}

func (b *byName) JudgedModels(_ context.Context, c *loop.Campaign, sealed map[string][]string, _ uint64) (out []loop.JudgedModel, _ error) {
	b.asked++
	b.last = sealed
	for line, versions := range sealed {
		for _, version := range versions {
			if strings.HasPrefix(version, c.Name+".") {
				j := loop.JudgedModel{ModelLine: line, Version: version}
				if strings.HasSuffix(version, "foreign") {
					j.EvalSets = []string{loop.NoEvalSet, c.Name + ".eval"}
				}
				out = append(out, j)
			}
		}
	}
	return out, nil
}

// Where two campaigns train one model line, each goes on when a version of its own is
// sealed, is decided from the outcomes of its own, and ends by conditions on these (C8).
func TestTwoCampaignsOfOneLine(t *testing.T) {
	judges := &byName{}
	inWorld(t, coordinator.Options{ModelFinder: judges}, func(t *testing.T, w *world) {
		w.Campaign(strings.Replace(coordinatortest.ThreeRounds, ", task: detect, eval_set: c.eval", "", 1) + "until: [{plateau: {versions: 1}}]\n")
		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(q loop.EvidenceQuery) (loop.Evidence, error) {
				e := loop.Evidence{}
				for _, m := range q.Models {
					if int(m.Age) < e.Len() {
						continue // the same version, on another set
					}
					e.Append(evidence.Line{Codes: []loop.Code{0, 1}, Age: m.Age, Source: space.SourceTarget, Origin: evidence.Synthetic, Rows: 100, Failures: 20})
				}
				return e, nil
			}
		})

		ann := w.Join("ann")
		w.Work(ann, "ann")
		w.Train("d.1")
		hint := "trained on c@1; net@d.1 is in another space, or is another campaign's, " +
			"by the evaluation set that it was evaluated on, or by its name"
		if c := w.Show("c"); c.Round != 1 || !strings.HasSuffix(c.Waiting, hint) {
			t.Fatalf("another campaign's version was sealed, and %+v", c)
		}

		w.Train("c.1.foreign")
		w.Train("d.2")
		if c := w.Show("c"); c.Round != 2 {
			t.Fatalf("its own version was sealed, and %+v", c)
		}

		w.View.Set(func(v *coordinatortest.View) {
			var models []string
			for _, m := range v.Asked[len(v.Asked)-1].Models {
				models = append(models, fmt.Sprint(m.Version, " ", m.Age, " ", m.EvalSet))
			}
			if got := strings.Join(models, ", "); got != "c.1.foreign 0 -, c.1.foreign 0 c.eval" {
				t.Errorf("decided from %s", got)
			}
		})

		if judges.asked > 3 {
			t.Errorf("asked %d times about three versions", judges.asked)
		}

		w.Work(ann, "ann")
		w.Train("d.3")
		w.Train("c.2")
		if c := w.Show("c"); c.State != "done" || c.Round != 2 {
			t.Errorf("its second version is no better than its first, and %+v", c)
		}
	})
}

func TestOnlyNewModelVersionsAreLookedUpUntilAnotherCampaignSharesTheLine(t *testing.T) {
	judges := &byName{}
	inWorld(t, coordinator.Options{ModelFinder: judges}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.Work(w.Join("ann"), "ann")
		w.Train("other.1")
		w.Train("other.2")
		if got := fmt.Sprint(judges.last); got != "map[net:[other.2]]" {
			t.Errorf("looked up %s, want only the new version", got)
		}

		w.Campaign(strings.Replace(coordinatortest.ThreeRounds, "name: c", "name: other", 1))
		w.Train("other.3")
		if _, err := w.Coord.Models(t.Context(), "c"); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(judges.last); got != "map[net:[other.1 other.2 other.3]]" {
			t.Errorf("looked up %s, want all versions, since the other campaign may claim them", got)
		}
	})
}

// slowFinder is a byName whose lookups wait for a value from proceed.
type slowFinder struct {
	byName
	proceed chan struct{}
}

func (f *slowFinder) JudgedModels(
	ctx context.Context, c *loop.Campaign, sealed map[string][]string, atLeast uint64,
) ([]loop.JudgedModel, error) {
	select {
	case <-f.proceed:
		return f.byName.JudgedModels(ctx, c, sealed, atLeast)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestCampaignDoesNotAskForAModelWhileItLooksUpANewVersion(t *testing.T) {
	finder := new(slowFinder)
	inWorld(t, coordinator.Options{ModelFinder: finder}, func(t *testing.T, w *world) {
		finder.proceed = make(chan struct{}, 1)
		finder.proceed <- struct{}{} // only the first lookup finishes
		w.Campaign(coordinatortest.ThreeRounds)
		w.Work(w.Join("ann"), "ann")
		w.Train("d.1")
		w.Train("c.1")

		if c := w.Show("c"); c.Waiting != "the evidence of round 1" {
			t.Errorf("the campaign waits for %s", c.Waiting)
		}
	})
}
