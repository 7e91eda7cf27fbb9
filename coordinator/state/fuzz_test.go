package state

import (
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

func withoutChecksum(snapshot []byte) []byte {
	return slices.Clone(snapshot[:len(snapshot)-sha256.Size])
}

func withChecksum(body []byte) []byte {
	sum := sha256.Sum256(body)
	return slices.Concat(body, sum[:])
}

func encodeEntries(t failer, entries ...[]Command) (encoded [][]byte) {
	t.Helper()
	for _, commands := range entries {
		encoded = append(encoded, encodeEntry(t, Entry{At: 9, Commands: commands}))
	}
	return encoded
}

// wantUsable checks that a state can be read and can apply entries without a panic, and then survives a restore.
func wantUsable(t *testing.T, s *State, entries [][]byte) {
	t.Helper()
	for _, c := range s.Campaigns() {
		s.Rounds(c.Campaign.Name)
	}
	for _, encoded := range entries {
		s.Apply(decodeEntry(t, encoded))
	}
	restored(t, s)
}

// Blind fuzzing seldom gets past the decoder. Changing one byte of valid data, with a matching checksum, does.
func TestAChangedByteIsRejectedOrLeavesAUsableState(t *testing.T) {
	long.Large(t)
	snapshot := validSnapshot(t)
	entries := encodeEntries(t,
		[]Command{
			openRound(testRound("c", 2, 300), []uint64{200, 100}, []uint64{3}),
			delivered(unit(0, 2)),
			delivered(unitOf(2, 0, 0, 0, 2)),
			rejectedUnit(unit(170, 5)),
			extension(1, 3),
		},
		[]Command{post("k", "b", 3), seal("1", 3)},
		[]Command{revoke(3, 9, sampleName(9, 0)), revoke(6, 17, sampleName(157, 1))},
		[]Command{publishAsOf(populated(t), "c", 3, 9)},
	)
	r := rand.New(rand.NewPCG(3, 4))

	t.Run("in a snapshot", func(t *testing.T) {
		accepted := 0
		for i := r.IntN(3); i < len(snapshot)-sha256.Size; i += 3 {
			body := withoutChecksum(snapshot)
			body[i] = byte(r.Uint32())

			s, err := restoreBytes(withChecksum(body))
			if err == nil {
				accepted++
				wantUsable(t, s, entries)
			}
		}

		if accepted == 0 {
			t.Error("every changed snapshot was rejected, so no state was tested")
		}
	})

	t.Run("in an entry", func(t *testing.T) {
		for _, entry := range entries {
			for i := range entry {
				changed := slices.Clone(entry)
				changed[i] = byte(r.Uint32())

				e, err := DecodeEntry(changed)
				if err == nil {
					wantApplicable(t, snapshot, e)
				}
			}
		}
	})
}

// wantApplicable checks that a snapshot's state returns one event per command of an entry, and then survives a restore.
func wantApplicable(t *testing.T, snapshot []byte, e Entry) {
	t.Helper()
	s, err := restoreBytes(snapshot)
	wantNoError(t, err)

	wantEqual(t, "events", len(s.Apply(e)), len(e.Commands))
	restored(t, s)
}

func seedEntries(f *testing.F) [][]byte {
	return encodeEntries(f,
		preparation(testCampaign("c", 3, 1)),
		[]Command{firstRound(3, 3), delivered(unit(0, 2)), rejectedUnit(unit(2, 1)), extension(1, 3)},
		[]Command{post("k", "b", 3), seal("1", 3), closeEpoch(1)},
		[]Command{
			registerNode(Node{Name: "n1", Instance: "a", Version: 2}),
			raise(2),
			revoke(3, 0, sampleName(0, 0)),
			registerGenerator(loop.Generator{Name: "g", Version: "1"}),
		},
		[]Command{publishAsOf(populated(f), "c", 3, 9)},
	)
}

func seedStates(f *testing.F) []*State {
	upgraded := populated(f)
	upgraded.version = LatestVersion

	scattered := prepared(f, 1<<20, 1, 3)
	mustApply[RoundOpened](f, scattered, firstRound(1<<20, 1<<17))
	for i := range 1 << 14 {
		scattered.component("c", 1, sample.Train, 0).commit(uint64(i * i % 131071))
	}
	return []*State{New("cluster"), prepared(f, 3, 1, 1), populated(f), upgraded, scattered}
}

// An entry that decodes has a stable encoding, and a populated state applies it without a panic.
func FuzzEntry(f *testing.F) {
	for _, seed := range seedEntries(f) {
		f.Add(seed)
	}
	snapshot := validSnapshot(f)

	f.Fuzz(func(t *testing.T, input []byte) {
		e, err := DecodeEntry(input)
		if err != nil {
			return
		}

		once := encodeEntry(t, e)
		twice := encodeEntry(t, decodeEntry(t, once))

		wantSlice(t, "second encoding", twice, once)
		wantApplicable(t, snapshot, e)
	})
}

// A snapshot that restores gives a state that can continue, and can be snapshotted again.
func FuzzSnapshot(f *testing.F) {
	for _, s := range seedStates(f) {
		f.Add(withoutChecksum(snapshotOf(f, s)))
	}
	entries := seedEntries(f)

	f.Fuzz(func(t *testing.T, body []byte) {
		s, err := restoreBytes(withChecksum(body))
		if err != nil {
			return
		}

		restored(t, s)
		wantUsable(t, s, entries)
	})
}
