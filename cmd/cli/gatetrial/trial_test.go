package gatetrial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"hone/coordinator/gate"
	"hone/loop"
)

// digits is a calibrated gate whose scores are the tens and the ones of a sample's index.
type digits struct{ gate.Unconfigured }

func (digits) Name() string                     { return "digits" }
func (digits) Parameters() []loop.GateParameter { return gate.CalibrationParameters() }

func (digits) Configure(*loop.Space, json.RawMessage) (gate.Plan, error) {
	return gate.Plan{Checks: []gate.Check{{Name: "tens"}, {Name: "ones"}}, Fit: func(context.Context, *gate.Data) (gate.Scorer, error) {
		return func(_ context.Context, s *gate.Sample) (gate.Scored, error) {
			return gate.Scored{Values: []float64{float64(s.Name.Index / 10), float64(s.Name.Index % 10)}}, nil
		}, nil
	}}, nil
}

// large gives its own verdicts, as a program does.
type large struct{}

func (large) Name() string { return "large" }

func (large) Judge(_ context.Context, s *gate.Sample) (bool, string, []loop.Score, error) {
	if s.Name.Index == 100 {
		return false, "", nil, errors.New("out of range")
	}
	return s.Name.Index >= 3, "small", []loop.Score{{Name: "size", Value: float64(s.Name.Index)}}, nil
}

// try judges the samples 0 to n-1.
func try(t *testing.T, n uint64) (*Trial, error) {
	t.Helper()
	stage, space := gate.New(gate.Options{Gates: []gate.Gate{large{}, digits{}}}), &loop.Space{}
	defer stage.Close()

	loaded, err := stage.Load(t.Context(), space, []string{"large", "digits"},
		&loop.Gating{Setups: loop.GateSetups{"digits": {Parameters: json.RawMessage(`{"thresholds":{"ones":8,"tens":8}}`)}}})
	if err != nil {
		t.Fatal(err)
	}
	return Run(t.Context(), loaded.Gates, func(yield func(Example, error) bool) {
		for i := uint64(0); i < n && yield(Example{fmt.Sprint("s", i), &gate.Sample{Space: space, Name: loop.Name{Index: i}}}, nil); i++ {
		}
	}, 4, func(int64) {})
}

func TestReport(t *testing.T) {
	trial, err := try(t, 100)
	if err != nil {
		t.Fatal(err)
	}

	report, err := trial.Report([]Rule{{"digits.ones", 9, false}, {"large.size", 5, true}})
	if err != nil {
		t.Fatal(err)
	}

	var text, table strings.Builder
	report.Write(&text)
	for _, want := range []string{
		"22 of 100 samples rejected",
		"large 97 3 0 digits 81 19 0",
		"large.size all 100 0 49 98 99",
		"digits.ones all 100 0 4 9 9 8 10",
		"digits 10 check tens failed: tens is above 8 s90",
		// Sample 99 still fails the other check.
		"would reject 10 samples instead of 19. newly accepted 9, such as s9, s19, s29",
		"below 5 were rejected, gate large would reject 5 samples instead of 3. newly rejected s3, s4",
	} {
		if !strings.Contains(strings.Join(strings.Fields(text.String()), " "), want) {
			t.Errorf("%q is not in:\n%s", want, &text)
		}
	}

	const rows = "sample,large:rejected,large.size,digits:rejected,digits.ones,digits.tens\ns0,small,0,,0,0\n"
	if err := trial.WriteCSV(&table); err != nil || !strings.HasPrefix(table.String(), rows) {
		t.Errorf("%v:\n%.200s", err, &table)
	}
	if _, err := trial.Report([]Rule{{Score: "digits.one"}}); !strings.Contains(fmt.Sprint(err), `did you mean "digits.ones"?`) {
		t.Error(err)
	}
}

func TestCSVHasNoFormulas(t *testing.T) {
	rejected := verdict{
		reason: "@SUM(A1) is wrong",
		scores: []loop.Score{{Name: "margin", Value: -0.5}},
	}
	trial := &Trial{
		gates:   []gate.Gate{large{}},
		samples: []*sampleVerdicts{{name: "=1+1.png", verdicts: []verdict{rejected}}},
	}

	var table strings.Builder
	err := trial.WriteCSV(&table)
	if want := "\n'=1+1.png,'@SUM(A1) is wrong,-0.5\n"; err != nil || !strings.HasSuffix(table.String(), want) {
		t.Errorf("%q, %v; want the row %q", &table, err, want)
	}
}

func TestDuplicates(t *testing.T) {
	stage, space := gate.New(gate.Options{}), &loop.Space{}
	defer stage.Close()

	loaded, err := stage.Load(t.Context(), space, []string{"duplicates"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	trial, err := Run(t.Context(), loaded.Gates, func(yield func(Example, error) bool) {
		for i, text := range []string{"my card has not arrived", "how do I close my account", "my card has not arrived"} {
			yield(Example{fmt.Sprint("s", i), &gate.Sample{Space: space, Members: []loop.Member{{Ext: "txt", Bytes: []byte(text)}}}}, nil)
		}
	}, 4, func(int64) {})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(trial.gateReport(0).Reasons); got != "[{an exact duplicate of s0 1 s2}]" {
		t.Error(got)
	}
}

func TestGateFailureEndsTheTrial(t *testing.T) {
	if _, err := try(t, 10_000); fmt.Sprint(err) != "gate large on s100: out of range" {
		t.Error(err)
	}
}
