package gpuworker

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"hone/gpuworker/wire"
	"hone/loop"
	"hone/loop/sample"
)

// everyFrame is one frame of each kind.
func everyFrame() []wire.Frame {
	u := loop.Unit{Campaign: "night-shift.v2", Domain: sample.Evaluation, Round: 3, Component: 7, Attempt: 2, First: 1<<32 - 600, Count: 50}
	a := func(problem string) []wire.UnitStatus { return []wire.UnitStatus{{Unit: u.ID(), Problem: problem}} }
	yes := new(struct{})
	return []wire.Frame{
		helloOf("w1", u), {Welcome: &wire.Greeting{MaxInline: 64 << 10}}, {Credit: &wire.Credit{Free: 3}},
		{Definition: &wire.Definition{Campaign: "c", Round: 3, JSON: []byte(`{"campaign":`), Last: true}},
		{Lease: &wire.Leases{Leases: []wire.Lease{{Unit: u.ID(), Generator: "echo"}, {Unit: u.ID(), Generator: "shapes"}}}},
		delivered("w1", u), {Staged: a("")},
		{Committed: []wire.UnitStatus{{Unit: u.ID(), Counts: &wire.SampleCounts{Fresh: 1, Duplicate: 2, Stale: 3, Closed: 4, Rejected: 5}}, {Unit: u.ID()}}},
		{Again: a("")}, {Refused: a("no")}, {Later: a("not now")}, {Failed: &a("out of memory")[0]},
		{Upload: &wire.Upload{Unit: u.ID(), Size: 1 << 30}}, {Target: &wire.Target{Unit: u.ID(), Dir: "/lake", Draft: ".upload-a"}},
		{Waiting: &a("HTTP 429")[0]}, {Meters: []loop.Meter{{Process: "p", Campaign: "c", Millis: 9, Loading: 2, Usage: loop.Usage{"tokens": 5}}}},
		{Time: &loop.SlotTime{Generating: 90.5, Loading: 4, Work: 3, Encoding: 2, Uploads: 1}},
		{Disk: &wire.Disk{Full: true, MaxUnitBytes: 1 << 20}},
		{Drain: yes}, {GPUs: []loop.Card{{ID: "GPU-a", Busy: 97, Used: -1}}}, {Bye: yes}, {Error: &wire.Fault{Final: true, Field: "name", Problem: "no", Remedy: "another"}},
	}
}

func TestFramesRoundTrip(t *testing.T) {
	kinds := reflect.TypeFor[wire.Frame]().NumField() - 1
	all := everyFrame()
	if len(all) != kinds {
		t.Errorf("%d frames, but there are %d kinds", len(all), kinds)
	}

	for _, f := range all {
		got, err := wire.Decode(wire.Encode(f))
		if err != nil {
			t.Fatalf("%+v: %v", f, err)
		}
		if f.Version = wire.Version; !reflect.DeepEqual(got, f) {
			t.Errorf("got %+v, want %+v", got, f)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	for name, b := range map[string][]byte{
		"nothing":            {},
		"no kind":            {0xa1, 0, 2},
		"an unknown kind":    {0xa2, 0, 2, 0x18, 99, 0xa0},
		"no version":         {0xa1, 13, 0xa0},
		"a key twice":        {0xa3, 0, 2, 13, 0xa0, 13, 0xa0},
		"an endless map":     {0xbf, 0, 2, 13, 0xa0, 0xff},
		"a tag":              {0xa2, 0, 2, 13, 0xc1, 0xa0},
		"bytes behind":       append(wire.Encode(wire.Frame{Bye: new(struct{})}), 0),
		"cut off":            wire.Encode(everyFrame()[0])[:20],
		"nested without end": bytes.Repeat([]byte{0x81}, 1<<10),
		"an array of 2^60":   {0xa2, 0, 2, 5, 0xa1, 1, 0x9b, 0x10, 0, 0, 0, 0, 0, 0, 0},
		"text of 2^60":       {0xa2, 0, 2, 1, 0xa1, 1, 0x7b, 0x10, 0, 0, 0, 0, 0, 0, 0},
	} {
		_, err := wire.Decode(b)
		if _, ok := errors.AsType[*loop.Error](err); !ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A newer peer's additional fields of known frames are no obstacle.
func TestUnknownFieldsAreSkipped(t *testing.T) {
	if f, err := wire.Decode([]byte{0xa2, 0, 2, 3, 0xa2, 1, 5, 9, 0x61, 'x'}); err != nil || f.Credit == nil || f.Credit.Free != 5 {
		t.Errorf("%+v, %v", f, err)
	}
}

// No bytes make the hub's decoders panic, or accept what they would not write
// down again as it is.
func FuzzFrame(f *testing.F) {
	for _, frame := range everyFrame() {
		f.Add(wire.Encode(frame))
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := wire.Decode(b)
		if err != nil {
			return
		}
		if again, err := wire.Decode(wire.Encode(got)); err != nil || !reflect.DeepEqual(again, got) {
			t.Fatalf("%+v is read back as %+v, %v", got, again, err)
		}

		if got.Hello != nil {
			if w, err := got.Hello.Parse(); err == nil && (!sample.ValidName(w.Name) || w.Slots < 1 || len(w.Generators) == 0) {
				t.Fatalf("accepted %+v", w)
			}
		}

		if got.Delivery != nil {
			deliveries, err := got.Delivery.Parse()
			for i := range deliveries {
				if err == nil && deliveries[i].Validate() != nil {
					t.Fatalf("accepted %+v", deliveries[i])
				}
			}
		}
	})
}
