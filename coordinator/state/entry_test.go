package state

import (
	"math"
	"slices"
	"testing"
)

func validEntry(t *testing.T) []byte {
	t.Helper()
	return encodeEntry(t, Entry{At: 5, Commands: []Command{closeEpoch(1)}})
}

// C25.
func TestAnEntryOfANewerVersionIsAVersionError(t *testing.T) {
	newer := validEntry(t)
	newer[0] = LatestVersion + 1

	_, err := DecodeEntry(newer)

	wantVersionError(t, err, VersionError{What: "entry", Got: LatestVersion + 1, Known: LatestVersion})
}

func TestAMalformedEntryCannotBeDecoded(t *testing.T) {
	const revokeKey, raiseEpochKey = 10, 11
	type fields = map[int]any
	entryWith := func(command fields) []byte {
		return append([]byte{FirstVersion}, must(encoding.Marshal(fields{1: 5, 2: []any{command}}))...)
	}
	valid := validEntry(t)

	for name, malformed := range map[string][]byte{
		"empty":                nil,
		"truncated":            valid[:len(valid)-1],
		"a trailing byte":      append(slices.Clone(valid), 0),
		"an unknown field":     entryWith(fields{raiseEpochKey: fields{1: 1, 2: "new"}}),
		"two kinds of command": entryWith(fields{raiseEpochKey: fields{1: 1}, revokeKey: fields{1: nil}}),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := DecodeEntry(malformed)

			wantError(t, err)
		})
	}
}

func TestACommandWithNaNIsNeitherEncodedNorApplied(t *testing.T) {
	e := Entry{Commands: []Command{putPolicy("plain", math.NaN())}}

	_, err := e.Encode()
	refusal, _ := New("cluster").Apply(e)[0].(Refused)

	wantError(t, err)
	wantEqual(t, "reason", refusal.Reason, Invalid)
}
