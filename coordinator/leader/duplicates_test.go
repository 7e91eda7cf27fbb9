package leader

import (
	"errors"
	"slices"
	"testing"

	"hone/loop"
	"hone/media/quality/fingerprint"
)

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
		var d Deduplicator
		d.Begin(&DedupPass{}, func(loop.Name) bool { return false })
		if err := d.Keep(sample(1, c.kept)); err != nil {
			t.Fatal(err)
		}
		if err := d.Check(sample(2, c.checked)); err != nil || d.Stats().OlderTexts != c.want {
			t.Errorf("%+v: %+v, %v", c, d.Stats(), err)
		}
	}
}

// C28: identical bytes are duplicates even if another version or setup of the gate fingerprinted them.
func TestIdenticalSamplesMatchWhateverTheirFingerprintsC28(t *testing.T) {
	sample := func(index uint64, content byte) loop.Fingerprinted {
		f := fingerprint.Fingerprint{Digest: fingerprint.Digest{byte(index)}}
		return loop.Fingerprinted{Name: loop.Name{Index: index}, Fingerprint: f.Encode(), Digest: loop.Digest{content}}
	}
	var d Deduplicator
	d.Begin(&DedupPass{}, func(name loop.Name) (withdrawn bool) { return name.Index == 2 })

	err := errors.Join(
		d.Keep(sample(1, 'a')),
		d.Keep(sample(2, 'b')),
		d.Check(sample(3, 'a')),
		d.Check(sample(4, 'b')), // replaces the withdrawn sample
		d.Check(sample(5, 'b')),
		d.Check(sample(6, 'c')),
	)
	want := []Duplicate{
		{Name: loop.Name{Index: 3}, Kept: loop.Name{Index: 1}, Exact: true},
		{Name: loop.Name{Index: 5}, Kept: loop.Name{Index: 4}, Exact: true},
	}
	if _, got := d.Next(10); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
