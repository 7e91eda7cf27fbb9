package program

import (
	"encoding/json"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// recordingGate opens a gate that declares parameters, accepts everything, and appends each request to a file.
func recordingGate(t *testing.T, parameters string) (g *Gate, requests string, err error) {
	t.Helper()
	requests = filepath.Join(t.TempDir(), "requests")
	g, err = OpenGate(t.Context(), Options{Name: "near", Dir: t.TempDir(), Command: `read -r _
		echo '{"type":"description","protocol":1,"version":"1","parameters":` + parameters + `}'
		while read -r request; do
			printf '%s\n' "$request" >> ` + requests + `
			echo '{"type":"verdict","index":2147483648,"accepted":true}'; echo '{"type":"done","samples":1}'
		done`})
	if err == nil {
		t.Cleanup(func() { _ = g.Close() })
	}
	return g, requests, err
}

func TestGateGetsParametersAndReferences(t *testing.T) {
	g, requests, err := recordingGate(t, `[{"name":"reference","type":"dataset","required":true}]`)
	if err != nil {
		t.Fatal(err)
	}

	imported := specimenOf("real")
	imported.Scenario.Codes[0] = space.Unknown
	downloads, failure := 0, errors.New("the server is down")
	samples := func(string) iter.Seq2[TestSample, error] {
		return func(yield func(TestSample, error) bool) {
			if downloads++; yield(imported, nil) && downloads == 1 {
				yield(TestSample{}, failure)
			}
		}
	}

	setup := loop.GateSetup{Parameters: json.RawMessage(`{"reference":"real@2"}`), References: map[string]loop.Reference{"reference": {Dataset: "real", Version: 2}}}
	if _, err := g.With(world(), setup, samples); !errors.Is(err, failure) {
		t.Fatalf("a partial reference was accepted: %v", err)
	}

	var with *Gate
	for range 2 {
		if with, err = g.With(world(), setup, samples); err != nil {
			t.Fatal(err)
		}
	}

	if downloads != 2 {
		t.Errorf("%d downloads; want the failed one and one more", downloads)
	}

	for _, g := range []*Gate{with, g} {
		if _, _, _, err := g.Judge(t.Context(), specimenOf("good")); err != nil {
			t.Fatal(err)
		}
	}

	text, _ := os.ReadFile(requests)
	configured, plain, _ := strings.Cut(string(text), "\n")
	if err := valid(conversations(t)["gate"].schema, configured); err != nil {
		t.Error(err)
	}
	if strings.Contains(plain, "parameters") || strings.Contains(plain, "references") {
		t.Errorf("without parameters, the message must stay as older programs know it: %s", plain)
	}

	var asked judge
	if err := json.Unmarshal([]byte(configured), &asked); err != nil || string(asked.Parameters) != string(setup.Parameters) {
		t.Fatalf("%s: %v", configured, err)
	}

	dir := asked.References["reference"].Dir
	index, _ := os.ReadFile(filepath.Join(dir, ReferenceIndex))
	var first gateSample
	if err := json.Unmarshal(index, &first); err != nil {
		t.Fatal(err)
	}
	value, listed := first.Scenario[world().Factors[0].Name]
	if b, err := os.ReadFile(filepath.Join(dir, first.Files["a.txt"])); string(b) != "real" || !listed || value != nil {
		t.Errorf("the reference is %s, with a.txt %q (%v)", index, b, err)
	}
}

func TestGateWithInvalidParameters(t *testing.T) {
	for _, parameters := range []string{`[{"name":"a","type":"float"}]`, `[{"name":"","type":"number"}]`, `[{"name":"a","type":"list"},{"name":"a","type":"list"}]`} {
		_, _, err := recordingGate(t, parameters)
		if violation, ok := errors.AsType[*ProtocolViolation](err); !ok || violation.Rule != RuleDescription {
			t.Errorf("%s: %v", parameters, err)
		}
	}
}
