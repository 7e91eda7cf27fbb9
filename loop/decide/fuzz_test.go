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

// Any bytes: a refusal or evidence that encodes to exactly these bytes, and
// never more memory than they are worth.
func FuzzDecodeEvidence(f *testing.F) {
	s := looptest.Shapes()
	e := sized(f, s, 40, .3, nil)
	good := e.Encode()
	magic := string(good[:bytes.IndexByte(good, '\n')+1])
	f.Add([]byte{})
	f.Add([]byte(magic))
	f.Add(good)
	f.Add(good[:len(good)-1])
	f.Add(append(slices.Clone(good), 0))
	f.Add(append([]byte(magic), 0x81, 0x00, 0x00))                         // a varint longer than need be
	f.Add(append([]byte(magic), 0x09, 0xff, 0xff, 0xff, 0xff, 0x07))       // 2^31 lines of nothing
	f.Add(append([]byte(magic), 0x00, 0xff, 0xff, 0xff, 0xff, 0x07, 0, 0)) // likewise, without factors
	f.Add((&evidence.Evidence{}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := evidence.DecodeEvidence(b)
		if err != nil {
			var refused *invalid.Error
			if !errors.As(err, &refused) {
				t.Fatalf("%v is not a refusal", err)
			}
			return
		}

		if got := e.Encode(); !bytes.Equal(got, b) {
			t.Fatalf("%x decodes to what encodes as %x", b, got)
		}
		if e.Validate(s) != nil {
			return
		}

		p := policy()
		p.MinimumRows = 1
		r, err := Decide(s, p, nil, &e, space.Budget{Campaign: "fuzz", Number: 1, Train: 100}, 1)
		if err != nil {
			t.Fatal(err)
		}
		r.Canonical()
	})
}
