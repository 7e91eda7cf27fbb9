package request

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"

	"hone/api"
	"hone/loop"
)

// A generator without past samples has no rate.
func TestEstimateOfTheUnknown(t *testing.T) {
	var e Estimate
	if got := e.Time("g") + " " + e.Cost(2); got != "No time estimate: g has not generated any samples yet. No cost estimate either." {
		t.Error(got)
	}

	e = Estimate{Unknown: "the view is being built"}
	if got := e.Time("g"); got != "No time estimate: the view is being built." {
		t.Error(got)
	}
	e = Estimate{Measured: 1, Rate: 1, SlotHours: 20}
	if got := e.Time("g"); !strings.HasPrefix(got, "It takes about 20.0 hours of one slot: ") {
		t.Error(got)
	}
}

// measured answers as a server does that has samples of draft fidelity alone.
type measured struct{ asked []string }

func (m *measured) Status(context.Context) (api.Status, error) { return api.Status{}, nil }

func (m *measured) SQL(_ context.Context, query string, _ uint64) (api.Table, error) {
	m.asked = append(m.asked, query)
	row := []any{json.Number("200"), json.Number("500"), json.Number("0")}
	switch {
	case strings.Contains(query, "main.spaces"):
		return api.Table{Columns: []string{"schema"}, Rows: [][]any{{"lab"}}}, nil
	case strings.Contains(query, `settings['fidelity'] = 'final'`):
		row[0] = json.Number("0")
	}
	return api.Table{Columns: []string{"samples", "millis", "rejected"}, Rows: [][]any{row}}, nil
}

// A final image may take a hundred times as long as a draft. The estimate uses samples with the same settings; if
// there are none, it uses others and reports that.
func TestEstimateMindsSettings(t *testing.T) {
	for fidelity, others := range map[string]bool{"draft": false, "final": true} {
		e, err := Measure(t.Context(), &measured{}, "lab", "g", loop.Settings{"fidelity": fidelity}, 7200, 0)
		if err != nil || e.Rate != 2 || e.OtherSettings != others || strings.Contains(e.Time("g"), "other settings") != others {
			t.Errorf("%s: %+v, %v", fidelity, e, err)
		}
	}
}

// busy never responds to a query.
type busy struct{ measured }

func (*busy) SQL(ctx context.Context, _ string, _ uint64) (api.Table, error) {
	<-ctx.Done()
	return api.Table{}, ctx.Err()
}

func TestAnEstimateSaysThatTheServerWasTooSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, err := Measure(t.Context(), &busy{}, "lab", "g", nil, 100, 0)

		const want = "No time estimate: the server did not measure the generator's speed within 5 s."
		if got := e.Time("g"); err != nil || got != want {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
