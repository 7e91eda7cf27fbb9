package gate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// slowReferences yields nothing until an error, or nil, is sent to release.
type slowReferences struct {
	MemoryReferences
	release chan error
}

func (s slowReferences) Samples(ctx context.Context, r loop.Reference, space *loop.Space, keep func(loop.Digest) bool) iter.Seq2[*Sample, error] {
	var err error
	select {
	case err = <-s.release:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return func(yield func(*Sample, error) bool) { yield(nil, err) }
	}
	return s.MemoryReferences.Samples(ctx, r, space, keep)
}

// A gate that loads delays nothing else, is loaded once, and is retried after a failure, which is never the worker's
// fault.
func TestLoadingDelaysNoOtherCampaign(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lake, definition := newMemoryLake(), world(t)
		definition.Gating = meterGating(`{"by":["light"],"reference":"real"}`, 0.1)
		references := slowReferences{MemoryReferences{"real": ladder(&definition.Space, day, 19)}, make(chan error)}
		stage := New(Options{Lake: lake, Gates: []Gate{meter{}, Blank{}}, References: references, LoadWait: time.Second})
		defer stage.Close()
		d := deliver(t, lake, unitOf(sample.Train, 0, 0, 1), func(uint64) []loop.Member { return metered(nil, day, 0, 0).Members })
		judge := func(gate string) loop.Judged { return judgeAll(t, stage, lookupOf(definition, gate), d)[0] }
		status := func() api.GateStatus {
			return stage.Status(&definition.Space, []string{"meter"}, definition.Gating, false)[0]
		}

		if got := status().State; got != api.GateUnloaded {
			t.Errorf("before the first delivery: %s", got)
		}
		began := time.Now()
		for range 3 {
			if err := judge("meter").Err; !errors.Is(err, loop.ErrGateLoading) || status().State != api.GateLoading {
				t.Fatalf("while loading: %v, %+v", err, status())
			}
		}
		if err := judge("blank").Err; err != nil || time.Since(began) != time.Second {
			t.Errorf("another campaign: %v, after %v", err, time.Since(began))
		}

		references.release <- &loop.Error{Problem: "the lake is down"}
		synctest.Wait()
		err := judge("meter").Err
		if _, refused := errors.AsType[*loop.Error](err); refused || !strings.Contains(fmt.Sprint(err), "the lake is down") || status().State != api.GateFailed {
			t.Errorf("after a failure: %v, %+v", err, status())
		}

		<-time.After(loadRetry + time.Second)
		if err := judge("meter").Err; !strings.Contains(fmt.Sprint(err), "the lake is down") || status().State != api.GateFailed {
			t.Errorf("during the retry: %v, %+v", err, status())
		}
		references.release <- nil
		synctest.Wait()
		for range 2 { // a second load would find no release
			if j := judge("meter"); j.Err != nil || j.Samples[0].Gates != "meter@1+"+definition.Gating.Setups["meter"].ID() {
				t.Fatalf("after the retry: %+v", j)
			}
		}
		if got := fmt.Sprint(status()); got != "{meter ready  2 1 [{light=low [noise blur] 0 19}]}" {
			t.Errorf("status %s", got)
		}
	})
}

func TestPrivateGateNeverRunsUncalibrated(t *testing.T) {
	space := &world(t).Space
	stage := New(Options{Gates: []Gate{meter{adjust: func(p *Plan) { p.Private = true }}}, References: MemoryReferences{"real": ladder(space, day, 18)}})
	defer stage.Close()
	_, err := stage.Load(t.Context(), space, []string{"meter"}, meterGating(`{"reference":"real"}`, 0.1))
	if !strings.Contains(fmt.Sprint(err), "reference has 18 usable samples, but calibration needs 19") {
		t.Error(err)
	}
}

func TestPin(t *testing.T) {
	space := &world(t).Space
	image := members(t)(0)
	unlit := &Sample{Scenario: loop.Scenario{Codes: []loop.Code{loopspace.Unknown, 0}}, Members: image}
	lit := &Sample{Scenario: loop.Scenario{Codes: []loop.Code{day, 0}}, Members: image}
	stage := New(Options{References: MemoryReferences{"real": {unlit, lit}, "unlit": {unlit}, "empty": {}, "scores": ladder(space, day, 1)}})
	pin := func(gate, parameters string) (loop.GateSetups, error) {
		return stage.Pin(t.Context(), space, []string{"blank", gate}, loop.GateSetups{gate: {Parameters: json.RawMessage(parameters)}},
			func(name string, version int) (loop.Reference, error) {
				if name == "nope" {
					return loop.Reference{}, &loop.Error{Problem: "there is no such dataset"}
				}
				return loop.Reference{Dataset: name, Version: max(version, 3), Manifest: loop.Digest{3}}, nil
			})
	}
	latest, err := pin("artifacts", `{"by":["light"],"reference":"real"}`)
	if setup := latest["artifacts"]; err != nil || string(setup.Parameters) != `{"by":["light"],"reference":"real@3"}` || setup.References["reference"].Manifest != (loop.Digest{3}) {
		t.Fatalf("%+v, %v", latest, err)
	}

	if named, _ := pin("artifacts", `{"by":["light"],"reference":"real@3"}`); !named.Equal(latest) {
		t.Errorf("the same version, named explicitly, gives another setup: %+v", named)
	}

	for parameters, want := range map[string]string{
		`{"referense":"real"}`:                 `referense: gate "artifacts" has no parameter "referense" (did you mean "reference"?)`,
		`{"reference":7}`:                      `reference: 7 is not a dataset`,
		`{"reference":"real@0"}`:               `reference: "real@0" is not a dataset`,
		`{"reference":"nope"}`:                 `reference: there is no such dataset`,
		`{"reference":"empty"}`:                `reference: empty@3 has no samples`,
		`{"reference":"scores"}`:               `reference: no sample of scores@3 has image.*`,
		`{"reference":"unlit","by":["light"]}`: `reference: no sample of unlit@3 has a value for factor "light"`,
		`{"by":"light"}`:                       `by: "light" is not a list (write ["light"])`,
		`{"by":["lite"]}`:                      `by[0]: space "s" has no factor "lite"`,
		`{"by":["light","light"]}`:             `by[1]: factor "light" is named twice`,
		`{"bits":8.5}`:                         `bits: 8.5 is not an integer`,
		`{"thresholds":{"nois":1}}`:            `thresholds.nois: gate "artifacts" has no check "nois" (did you mean "noise"?)`,
		`{"thresholds":{"noise":"high"}}`:      `thresholds.noise: "high" is not a number`,
	} {
		_, err := pin("artifacts", parameters)
		if _, refused := errors.AsType[*loop.Error](err); !refused || !strings.HasPrefix(err.Error(), "gates[1].artifacts."+want) {
			t.Errorf("%s: %v", parameters, err)
		}
	}

	if _, err := pin("format", `{"strict":true}`); !strings.Contains(fmt.Sprint(err), `gates[1].format: gate "format" has no parameters`) {
		t.Error(err)
	}
}
