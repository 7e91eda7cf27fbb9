package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"hone/loop"
	"hone/tests/long"
)

// populated returns a state with rounds, samples in every state, model versions, datasets, a generator, a node and a
// closed epoch.
func populated(t testing.TB) *State {
	t.Helper()
	s := prepared(t, 600, 2, 2)
	mustApply[RoundOpened](t, s, openRound(testRound("c", 1, 200, 100), nil, []uint64{200, 100}))
	mustApply[GeneratorRegistered](t, s, registerGenerator(loop.Generator{Name: "shapes", Version: "1"}))

	added := mustApply[Committed](t, s, delivered(unit(0, 150), unitOf(1, 1, 0, 0, 50)))
	mustApply[Committed](t, s, rejectedUnit(unit(150, 20)))
	mustApply[Committed](t, s, rejectedUnit(retry(1, 150, 3)))
	mustApply[Committed](t, s, delivered(unit(140, 20)))

	for i := range 7 {
		mustPost(t, s, post(fmt.Sprint("key ", i), "body", 2))
	}
	mustApply[ModelSealed](t, s, seal("1", 14))
	mustPost(t, s, postTo("2", "key", "body", 2))

	mustApply[Published](t, s, publish(s, "c", 1))
	mustApply[Revoked](t, s, revoke(added.Samples, 7, sampleName(7, 0)))
	mustApply[Published](t, s, publish(s, "c", 2))
	mustApply[RoundOpened](t, s, openRound(testRound("c", 2, 300), []uint64{200, 100}, []uint64{10}))
	mustApply[Published](t, s, importOf("photos", 0, "x", 3, 2))

	node := nodeOne
	node.Build = "v1"
	mustApply[NodeRegistered](t, s, registerNode(node))
	mustApply[EpochRaised](t, s, closeEpoch(1))
	return s
}

// describe prints what the getters of a populated state return, without addresses.
func describe(t *testing.T, s *State) string {
	t.Helper()
	var out strings.Builder
	line := func(values ...any) { fmt.Fprintf(&out, "%+v\n", values) }

	line(s.Cluster(), s.Time(), s.Epoch(), s.Sequence(), s.Generators(), s.ModelLines(), s.Datasets())
	for _, v := range s.Spaces() {
		line(*v.Space, v.Document, v.At)
	}
	for _, v := range s.Policies() {
		line(*v.Policy, v.Document, v.At, v.Canary)
	}

	for _, c := range s.Campaigns() {
		line(*c.Campaign)
		for _, group := range c.Abandoned {
			line(group.Gate, group.Reason, slices.Collect(group.Indices.All()))
		}
		c.Campaign = nil
		c.Abandoned = nil
		line(c)
	}

	for _, r := range s.Rounds("c") {
		line(string(r.Decided.Round.Canonical()), r.At, r.Sequence, r.Components, r.Terminal, r.Total)
		for _, k := range r.Components {
			line(s.OpenRuns("c", r.Decided.Round.Number, k.Domain, k.Component, 0, 1000))
		}
	}

	photos := datasetOf(t, s, "photos", 0)
	line(*photos.Import)
	for _, v := range append(s.DatasetVersions("c"), photos) {
		for _, selected := range slices.Concat(v.Selection, v.Advisory) {
			line(selected.Round, selected.Domain, selected.Component, slices.Collect(selected.Indices.All()))
		}
		v.Selection = nil
		v.Advisory = nil
		v.Import = nil
		line(v)
	}

	for _, c := range s.Changes(0, 1000) {
		fmt.Fprintln(&out, c.Sequence, c.At, c.Space != nil, c.Round != nil, c.Part, c.Void)
		line(s.Part(c.Sequence))
	}
	return out.String()
}

// C23.
func TestTheGettersReturnTheSameAfterARestore(t *testing.T) {
	s := populated(t)

	replica := restored(t, s)

	wantEqual(t, "the restored state", describe(t, replica), describe(t, s))
}

func TestARestoredCatalogueHoldsNoSecondCopyOfASpace(t *testing.T) {
	s := restored(t, populated(t))

	v, _ := s.Space("lab", 1)

	wantEqual(t, "the change points to the stored space", s.Changes(0, 1)[0].Space == v.Space, true)
}

func restoreBytes(snapshot []byte) (*State, error) { return Restore(bytes.NewReader(snapshot)) }

// validSnapshot returns the snapshot of a populated state, after checking that it can be restored.
func validSnapshot(t testing.TB) []byte {
	t.Helper()
	snapshot := snapshotOf(t, populated(t))
	_, err := restoreBytes(snapshot)
	wantNoError(t, err)
	return snapshot
}

// C25.
func TestASnapshotOfANewerVersionIsAVersionError(t *testing.T) {
	newer := validSnapshot(t)
	newer[len(snapshotMagic)] = LatestVersion + 1

	_, err := restoreBytes(newer)

	wantVersionError(t, err, VersionError{What: "snapshot", Got: LatestVersion + 1, Known: LatestVersion})
}

func TestATruncatedSnapshotIsRejected(t *testing.T) {
	valid := validSnapshot(t)

	for length := 0; length < len(valid); length += 1 + length/50 {
		_, err := restoreBytes(valid[:length])
		if err == nil {
			t.Errorf("the first %d of %d bytes were restored, want an error", length, len(valid))
		}
	}
}

func TestASnapshotWithATrailingByteIsRejected(t *testing.T) {
	_, err := restoreBytes(append(validSnapshot(t), 0))

	wantError(t, err)
}

func TestASnapshotWithAFlippedBitIsRejected(t *testing.T) {
	long.Large(t)
	valid := validSnapshot(t)

	for i := range valid {
		corrupt := slices.Clone(valid)
		corrupt[i] ^= 1 << (i % 8)

		_, err := restoreBytes(corrupt)
		if err == nil {
			t.Errorf("a flipped bit in byte %d of %d was not detected", i, len(valid))
		}
	}
}

// C23. Run it with -race.
func TestApplyContinuesWhileASnapshotIsEncoded(t *testing.T) {
	s := populated(t)
	var encoders sync.WaitGroup
	defer encoders.Wait()

	for step := range 20 {
		snapshot := s.Snapshot()
		want := s.Digest()
		encoders.Go(func() {
			got, err := digestAfterRoundTrip(snapshot)
			if err != nil || got != want {
				t.Errorf("snapshot %d: got the digest %s and the error %v, want %s", step, got, err, want)
			}
		})

		modifyPopulated(t, s, step)
	}
}

func digestAfterRoundTrip(snapshot *Snapshot) (loop.Digest, error) {
	var encoded bytes.Buffer
	if err := snapshot.Encode(&encoded); err != nil {
		return loop.Digest{}, err
	}

	s, err := Restore(&encoded)
	if err != nil {
		return loop.Digest{}, err
	}
	return s.Digest(), nil
}

// modifyPopulated commits and revokes a sample, reserves an index, posts an outcome and stores a space version.
func modifyPopulated(t *testing.T, s *State, step int) {
	t.Helper()
	u := unitOf(2, 0, 0, step, 1)
	commit := delivered(u)
	commit.Commit.Samples = new(object("parts", 2, unique("samples"), 1))
	commit.Commit.Packs = nil
	commit.Commit.Extensions = []Extension{{Campaign: "c", Round: 2, Reserved: uint64(20 + step)}}
	added := mustApply[Committed](t, s, commit)
	mustApply[Revoked](t, s, revoke(added.Samples, 0, u.Name(0)))

	outcome := postTo("2", unique("key"), "body", 1)
	outcome.Append.Part = object("parts", 2, unique("outcomes"), 1)
	mustPost(t, s, outcome)

	mustApply[SpacePut](t, s, putSpace("lab", fmt.Sprint(step)))
}
