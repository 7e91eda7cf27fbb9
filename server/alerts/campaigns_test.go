package alerts

import (
	"strings"
	"testing"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/server/history"
)

func TestAModelIsOverdueAfterMuchLongerThanUsual(t *testing.T) {
	now := time.Date(2030, 3, 20, 12, 0, 0, 0, time.UTC)
	daysAgo := func(days float64) int64 { return now.Add(-time.Duration(days * 24 * float64(time.Hour))).UnixMicro() }

	for name, c := range map[string]struct {
		sealed   []float64 // days ago
		unsealed []string
		campaign state.CampaignState
		want     string
	}{
		"a nightly job on time":         {[]float64{3, 2, 1}, nil, state.Running, ""},
		"a nightly job that stopped":    {[]float64{4, 3, 2}, nil, state.Running, "sealed since 2030-03-18"},
		"one that crashes":              {[]float64{4, 3, 2}, []string{"7"}, state.Running, "net@7"},
		"one that has always crashed":   {nil, []string{"1", "2"}, state.Running, "net@2, net@1"},
		"a weekly job":                  {[]float64{22, 15, 8}, nil, state.Running, ""},
		"a weekend":                     {[]float64{10, 7, 6, 5, 4, 3}, nil, state.Running, ""},
		"a first, long training":        {nil, nil, state.Running, ""},
		"a paused campaign":             {[]float64{6, 5, 4}, nil, state.Paused, ""},
		"a line without a campaign":     {[]float64{7, 6, 5, 4}, nil, "", "sealed since 2030-03-16"},
		"an afternoon's trainings":      {[]float64{4.2, 4.1, 4}, nil, "", ""},
		"a line that was given up long": {[]float64{63, 62, 61, 60}, nil, "", ""},
	} {
		line := &history.Line{Name: "net", Space: &loop.Space{Name: "lab"}, Unsealed: c.unsealed}
		line.Versions = lists.Map(c.sealed, func(days float64) history.Version {
			return history.Version{Version: monitoring.Version{At: daysAgo(days)}}
		})
		if c.campaign != "" {
			definition := &loop.Campaign{Name: "c", LearnFrom: []loop.LearnFrom{{ModelLine: "net"}}}
			line.Campaigns = []state.Campaign{{Campaign: definition, State: c.campaign, At: daysAgo(30)}}
		}

		got := overdue(line, now)
		if (len(got) == 0) != (c.want == "") || (len(got) > 0 && !strings.Contains(got[0].Summary, c.want)) {
			t.Errorf("%s: %+v, want %q", name, got, c.want)
		}
	}
}

func TestTheEndOfAShortCampaignNeedsAttentionOnlyIfTrainingContinues(t *testing.T) {
	model := state.ModelVersion{}
	trial := state.ModelVersion{OutrankedBy: map[string]string{"c": "best"}}
	nextNight := state.ModelVersion{OutrankedBy: trial.OutrankedBy, At: (24 * time.Hour).Microseconds()}

	for name, c := range map[string]struct {
		rounds int
		later  []state.ModelVersion
		want   time.Duration
	}{
		"one round is no loop":           {1, []state.ModelVersion{model, model}, 0},
		"no model yet":                   {12, nil, 0},
		"the model of the last round":    {12, []state.ModelVersion{model}, 0},
		"a sweep on the last round":      {12, []state.ModelVersion{trial, model, trial}, 0},
		"a further model":                {2, []state.ModelVersion{model, model}, listAttendedFor},
		"a further trial, a night later": {2, []state.ModelVersion{model, nextNight}, listAttendedFor},
	} {
		campaign := &state.Campaign{Campaign: &loop.Campaign{Name: "c"}, Round: c.rounds}
		if got := listEndedFor(campaign, time.Hour.Microseconds(), c.later); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
