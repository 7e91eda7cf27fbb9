package leader

import (
	"errors"
	"iter"
	"math/bits"
	"slices"
	"testing"

	"hone/coordinator/state"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
)

// passes checks samples, each of which is committed at the sequence of its index.
type passes struct {
	t         *testing.T
	samples   []loop.Fingerprinted
	runs      MemoryRuns
	withdrawn []uint64
	// read counts the samples that the passes have read. A read fails once it reaches failAt.
	read, failAt int
}

func (p *passes) fingerprints(q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error] {
	return func(yield func(loop.Fingerprinted, error) bool) {
		for _, sample := range p.samples {
			if sample.Name.Index <= q.After || sample.Name.Index > q.Through {
				continue
			}
			p.read++
			if p.read == p.failAt {
				yield(sample, errors.New("the view has failed"))
				return
			}
			if !yield(sample, nil) {
				return
			}
		}
	}
}

func (p *passes) index() *RunIndex {
	return &RunIndex{Store: &p.runs, Withdrawn: func(name loop.Name) bool { return slices.Contains(p.withdrawn, name.Index) }}
}

// try checks the samples in (after, through], in batches of three.
func (p *passes) try(after, through uint64) (*Deduplicator, error) {
	pass := &DedupPass{Kept: loop.FingerprintQuery{Through: after}, Unchecked: loop.FingerprintQuery{After: after, Through: through}}
	pass.campaign = &state.Campaign{Campaign: &loop.Campaign{}}
	d := NewDeduplicator(pass, p.index())
	d.BatchSize = 3
	return d, d.Check(p.fingerprints)
}

func (p *passes) check(after, through uint64) (*Deduplicator, []Duplicate) {
	p.t.Helper()
	d, err := p.try(after, through)
	if err != nil {
		p.t.Fatal(err)
	}
	_, duplicates := d.Next(100)
	return d, duplicates
}

// withContents returns passes over samples with distinct fingerprints, whose bytes are the letters.
func withContents(t *testing.T, letters string) *passes {
	p := &passes{t: t}
	for i, letter := range []byte(letters) {
		f := fingerprint.Fingerprint{Digest: fingerprint.Digest{byte(i)}}
		name := loop.Name{Index: uint64(i + 1)}
		p.samples = append(p.samples, loop.Fingerprinted{Name: name, Fingerprint: f.Encode(), Digest: loop.Digest{letter}})
	}
	return p
}

func exactCopy(index, kept uint64) Duplicate {
	return Duplicate{Name: loop.Name{Index: index}, Kept: loop.Name{Index: kept}, Exact: true}
}

// A pass reports when it compares texts that two versions of the gate hashed.
func TestPassCountsOlderTexts(t *testing.T) {
	sample := func(index uint64, tone fingerprint.Tone) loop.Fingerprinted {
		f := fingerprint.Fingerprint{Digest: fingerprint.Digest{byte(index)}, Near: true, Hash: fingerprint.Hash{}.Within([]byte{byte(index)}), Tone: tone}
		return loop.Fingerprinted{Name: loop.Name{Index: index}, Fingerprint: f.Encode()}
	}
	older, image := fingerprint.Tone{}, fingerprint.Tone{9, 9, 9, 140}
	for _, c := range []struct {
		kept, checked fingerprint.Tone
		want          int
	}{{older, fingerprint.TextTone, 1}, {older, older, 0}, {fingerprint.TextTone, fingerprint.TextTone, 0}, {image, fingerprint.TextTone, 0}} {
		p := &passes{t: t, samples: []loop.Fingerprinted{sample(1, c.kept), sample(2, c.checked)}}
		if d, _ := p.check(1, 2); d.Stats().OlderTexts != c.want {
			t.Errorf("%+v: %+v", c, d.Stats())
		}
	}
}

// C28: identical bytes are duplicates even if another version or setup of the gate fingerprinted them.
func TestIdenticalSamplesMatchWhateverTheirFingerprintsC28(t *testing.T) {
	p := withContents(t, "ababbc")
	p.check(0, 2)
	p.withdrawn = []uint64{2} // sample 4 replaces it

	_, got := p.check(2, 6)

	if want := []Duplicate{exactCopy(3, 1), exactCopy(5, 4)}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestARepeatedPassHasTheSameResultWhereverItWasInterruptedC28(t *testing.T) {
	const letters = "abcadbeefagc"
	_, want := withContents(t, letters).check(0, 12)
	if len(want) != 5 {
		t.Fatalf("the duplicates are %+v", want)
	}

	for failAt := range len(letters) + 1 { // 0: the pass was complete, but not recorded
		p := withContents(t, letters)
		p.failAt = failAt
		_, _ = p.try(0, 12)

		_, got := p.check(0, 12)

		indexed := 0
		for _, run := range p.runs.Index().Runs {
			indexed += run.Samples
		}
		if !slices.Equal(got, want) || indexed != 7 {
			t.Errorf("after a failure at %d: %d samples are indexed, and the duplicates are %+v", failAt, indexed, got)
		}
	}
}

func TestAPassReadsOnlyItsOwnSamplesAndLeavesFewRuns(t *testing.T) {
	const samples = 200
	letters := make([]byte, samples)
	for i := range letters {
		letters[i] = byte(i + 1)
	}
	p := withContents(t, string(letters))

	for i := range uint64(samples) {
		p.check(i, i+1)
	}

	if runs := p.runs.Index().Runs; p.read != samples || len(runs) > bits.Len(samples) {
		t.Errorf("%d samples were read, and the runs are %+v", p.read, runs)
	}
}

func TestDroppingWithdrawnSamplesRewritesOnlyTheirRunsC35(t *testing.T) {
	p := withContents(t, "abcd")
	p.check(0, 3)
	p.check(3, 4)
	before := p.runs.Index()
	p.withdrawn = []uint64{2}

	err := p.index().DropWithdrawn()

	after := p.runs.Index()
	want := []state.Run{before.Runs[1], {Key: after.Runs[1].Key, Samples: 2}}
	if err != nil || !slices.Equal(after.Runs, want) || after.Through != 4 {
		t.Errorf("the index was %+v, and is %+v (%v)", before, after, err)
	}
}
