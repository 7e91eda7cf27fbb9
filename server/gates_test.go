package server

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"hone/coordinator/gate"
	"hone/gpuworker/program"
	"hone/loop"
)

// sizeGate is a program that scores the size of a sample's one file, and the number of references that it was given.
func sizeGate(description string) string {
	return `size=read -r _
		echo '{"type":"description","protocol":1,"version":"1",` + description + `}'
		while read -r request; do
			dir=${request#*\"dir\":\"}; reference=${request##*\"dir\":\"}
			size=$(cat "${dir%%\"*}"/*.bin | wc -c); fitted=$(wc -l < "${reference%%\"*}/samples.ndjson")
			echo '{"type":"verdict","index":0,"accepted":true,"scores":{"bytes":'$size',"fitted":'$fitted'}}'
			echo '{"type":"done","samples":1}'
		done`
}

const sizeScores = `"scores":["bytes","fitted"],"parameters":[{"name":"reference","type":"dataset"}]`

func TestHoneCalibratesTheChecksOfAProgramC30(t *testing.T) {
	gates, stop, err := OpenGates(t.Context(), []string{sizeGate(sizeScores + `,"fit_share":0.3,"checks":[{"name":"bytes","problem":"it is large"},{"name":"fitted","flag":"odd"}]`)},
		program.Options{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stop() }()

	space := &loop.Space{Name: "s", Factors: []loop.Factor{{Name: "class", Levels: []loop.Level{{Name: "small"}, {Name: "large"}}}}}
	sample := func(class loop.Code, size int) *gate.Sample {
		return &gate.Sample{Space: space, Scenario: loop.Scenario{Codes: []loop.Code{class}, Fractions: []uint32{0}}, Members: []loop.Member{{Ext: "a.bin", Bytes: make([]byte, size)}}}
	}
	var reference []*gate.Sample
	for i := range 30 {
		reference = append(reference, sample(loop.Code(i%2), 10+90*(i%2)))
	}

	stage := gate.New(gate.Options{Gates: gates, References: gate.MemoryReferences{"real": reference}})
	defer stage.Close()

	setup := loop.GateSetup{Parameters: json.RawMessage(`{"reference":"real@1","by":["class"]}`), References: map[string]loop.Reference{"reference": {Dataset: "real", Version: 1}}}
	loaded, err := stage.Load(t.Context(), space, []string{"size"}, &loop.Gating{Setups: loop.GateSetups{"size": setup}, FalseRejections: 0.2})
	if err != nil {
		t.Fatal(err)
	}

	g := loaded.Gates[0].(*gate.Calibrated)
	if ok, reason, _, err := g.Judge(t.Context(), sample(0, 50)); ok || reason != "it is large: bytes is above 10, the threshold for class=small" {
		t.Errorf("too large for its class: %v, %q, %v", ok, reason, err)
	}
	fitted := len(reference) - g.Thresholds("class=small")[0].References - g.Thresholds("class=large")[0].References
	if ok, _, scores, err := g.Judge(t.Context(), sample(1, 50)); !ok || fitted == 0 || !slices.Contains(scores, loop.Score{Name: "fitted", Value: float64(fitted)}) {
		t.Errorf("the program must get the %d references that set no threshold: %v, %v, %v", fitted, ok, scores, err)
	}
}

func TestInvalidChecksAreRejected(t *testing.T) {
	for description, want := range map[string]string{
		sizeScores + `,"checks":[{"name":"bytes"}]`:                                   "one check for each score",
		sizeScores + `,"fit_share":0.5`:                                               "only with checks",
		`"scores":["bytes"],"checks":[{"name":"bytes"}]`:                              "parameter named reference",
		sizeScores + `,"checks":[{"name":"bytes","flag":"fitted"},{"name":"fitted"}]`: "not that of a score",
	} {
		_, _, err := OpenGates(t.Context(), []string{sizeGate(description)}, program.Options{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", description, err)
		}
	}
}
