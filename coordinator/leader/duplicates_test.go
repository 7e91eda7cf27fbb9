package leader

import (
	"testing"

	"hone/internal/quality/fingerprint"
	"hone/loop"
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
