package decide

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"hone/internal/invalid"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Any bytes are either rejected, or decode to evidence that encodes to the same bytes. If that evidence is valid, a
// round can be decided from it.
func FuzzDecodeEvidence(f *testing.F) {
	s := looptest.Shapes()
	valid := plantedEvidence(f, s, 40, .3, nil).Encode()
	magic := string(valid[:bytes.IndexByte(valid, '\n')+1])
	f.Add([]byte{})
	f.Add([]byte(magic))
	f.Add(valid)
	f.Add(valid[:len(valid)-1])
	f.Add(append(slices.Clone(valid), 0))
	f.Add(append([]byte(magic), 0x81, 0x00, 0x00))                         // a varint that is longer than necessary
	f.Add(append([]byte(magic), 0x09, 0xff, 0xff, 0xff, 0xff, 0x07))       // claims 2^31 lines, and has none
	f.Add(append([]byte(magic), 0x00, 0xff, 0xff, 0xff, 0xff, 0x07, 0, 0)) // likewise, without factors
	f.Add((&evidence.Evidence{}).Encode())
	p := newPolicy()
	p.MinimumRows = 1

	f.Fuzz(func(t *testing.T, data []byte) {
		e, err := evidence.DecodeEvidence(data)
		if err != nil {
			if _, ok := errors.AsType[*invalid.Error](err); !ok {
				t.Fatalf("got error %v, want a validation error", err)
			}
			return
		}

		if got := e.Encode(); !bytes.Equal(got, data) {
			t.Fatalf("encoded again: got %x, want %x", got, data)
		}
		if e.Validate(s) == nil {
			checkFinite(t, mustDecide(t, s, p, nil, &e, space.Budget{Campaign: "fuzz", Number: 1, Train: 100}))
		}
	})
}
