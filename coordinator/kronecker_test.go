package coordinator_test

import (
	"fmt"
	"net/http"
	"testing"

	"hone/api/spec"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// numericCampaign creates a campaign of three rounds of 20 samples, in a space with a numeric factor.
func (w *world) numericCampaign() {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument+"  - {name: angle, range: [0, 90]}\n")
	w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
	w.Must("POST", "/v1/campaigns", "{name: c, space: lab, policy: plain, generator: shapes, samples: 60, "+
		"rounds: 3, learn_from: [{model_line: net}]}")
	w.Settle()
}

// kroneckerStarts finishes the campaign, and lists where each round starts in the sequence.
func (w *world) kroneckerStarts() string {
	w.T.Helper()
	ann := w.Join("ann")
	var starts []uint64
	for number := 1; number <= 3; number++ {
		w.Work(ann, "ann")
		w.Train(fmt.Sprint(number))
		w.Pass(coordinator.ReportEvery)
		w.Node.View(func(s *state.State) {
			if round, ok := s.Round("c", number); ok {
				starts = append(starts, round.Decided.Round.Components[0].KroneckerStart)
			}
		})
	}
	return fmt.Sprint(starts)
}

func TestRoundsContinueTheKroneckerSequence(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.numericCampaign()
		if got := w.kroneckerStarts(); got != "[1 21 41]" {
			t.Errorf("the rounds start at %s", got)
		}
	})
}

func TestOnlyAStoredCampaignMayHaveSeparateDraws(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		const document = "{name: c, space: lab, policy: plain, generator: shapes, samples: 60, rounds: 3, " +
			"learn_from: [{model_line: net}], draws: separate}"
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument+"  - {name: angle, range: [0, 90]}\n")
		w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)

		w.Refused(http.StatusUnprocessableEntity, "remove the key", "POST", "/v1/campaigns", document)

		// An earlier release has created it.
		var lab state.SpaceVersion
		w.Node.View(func(s *state.State) { lab, _ = s.Space("lab", 0) })
		campaign, err := spec.ParseCampaign([]byte(document), func(string) (*loop.Space, error) { return lab.Space, nil })
		if err != nil {
			t.Fatal(err)
		}
		create := &state.CreateCampaign{Campaign: campaign, Document: document, SpaceVersion: 1, PolicyVersion: 1}
		if _, err := w.Node.Propose(t.Context(), state.Command{CreateCampaign: create}); err != nil {
			t.Fatal(err)
		}

		w.Must("POST", "/v1/campaigns", document)
		if got := w.kroneckerStarts(); got != "[0 0 0]" {
			t.Errorf("the rounds start at %s", got)
		}
	})
}
