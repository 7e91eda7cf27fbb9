package request

import (
	"fmt"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/loop"
	loopspace "hone/loop/space"
)

func lab(t *testing.T) *loop.Space {
	t.Helper()
	space, err := spec.ParseSpace([]byte("name: lab\nfactors:\n  - {name: light, levels: {low: 0.3, high: 0.7}}\n  - {name: glove, levels: {\"yes\": 0.5, \"no\": 0.5}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	return &space
}

// The same request is the same campaign, and any other has another name: so the command can
// be run again after it was interrupted.
func TestNameFollowsFromTheRequest(t *testing.T) {
	space := lab(t)
	low := loop.Slice{{Factor: 0, Level: 0}}
	names := map[string]string{}
	for _, x := range []struct {
		where loop.Slice
		count uint64
		o     Options
	}{{low, 5, Options{}}, {low, 6, Options{}}, {nil, 5, Options{}}, {low, 5, Options{Seed: new(uint64)}}, {low, 5, Options{Gates: []string{"format"}}}, {low, 5, Options{QuotaBy: "glove"}}, {low, 5, Options{UnitSize: 7}}, {low, 5, Options{Settings: loop.Settings{"fidelity": "final"}}}} {
		x.o.Generator = "g"
		asked := fmt.Sprintf("%+v", x)
		for range 2 {
			r, err := New(space, []loopspace.Request{{Slice: x.where, Count: x.count}}, x.o)
			if err != nil {
				t.Fatalf("%s: %v", asked, err)
			}
			if other, ok := names[r.Campaign.Name]; ok && other != asked || !strings.HasPrefix(r.Campaign.Name, "make-lab-") {
				t.Errorf("%s and %s are both %s", asked, other, r.Campaign.Name)
			}
			names[r.Campaign.Name] = asked
		}
	}

	if len(names) != 8 {
		t.Errorf("%d names of 8 requests", len(names))
	}
}

// A mistake in a table of scenarios is told by the user's own lines and columns.
func TestScenariosOfATable(t *testing.T) {
	table := ScenarioTable{Name: "wanted.csv", Columns: map[string]string{"light": "Licht", "count": "N"}, Position: func(row int64) string { return fmt.Sprint("line ", row+1) },
		Rows: []byte(`{"light":"low","count":7}` + "\n" + `{"light":null,"count":null}` + "\n" + `{"light":"high"}` + "\n")}
	samples, note, err := table.Scenarios(lab(t))
	if err != nil || len(samples) != 2 || samples[0].Count != 7 || samples[1].Count != 1 || note != "wanted.csv has no count in line 4, which asks for 1 sample (rows without a count: 1)." {
		t.Errorf("%+v, %q, %v", samples, note, err)
	}

	table.Rows = append(table.Rows, `{"light":"dim","count":1}`+"\n"+`{"light":"low","count":"1,200"}`+"\n"...)
	_, _, err = table.Scenarios(lab(t))
	if err == nil || !strings.Contains(err.Error(), `wanted.csv, line 5, column Licht: `) || !strings.Contains(err.Error(), "wanted.csv, line 6, column N: ") {
		t.Errorf("%v", err)
	}
	table.Rows = []byte("{}\n")
	if _, _, err := table.Scenarios(lab(t)); err == nil || !strings.Contains(err.Error(), "no samples are requested") {
		t.Errorf("an empty table: %v", err)
	}
}
