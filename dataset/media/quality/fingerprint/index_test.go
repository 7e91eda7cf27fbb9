package fingerprint

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// clustered returns n fingerprints around a few centres. Each differs from its centre in up to spread bits.
func clustered(random *rand.Rand, n, centres, spread int) []Fingerprint {
	all := make([]Fingerprint, n)
	for i := range all {
		f := &all[i]
		f.Near, f.Tone[0] = random.IntN(10) > 0, uint8(random.IntN(10))
		binary.BigEndian.PutUint64(f.Digest[:], random.Uint64N(uint64(20*n)))
		f.Hash = Hash{}.Within([]byte{byte(random.IntN(centres))})
		for range random.IntN(spread + 1) {
			bit := random.IntN(HashBits)
			f.Hash[bit/64] ^= 1 << (bit % 64)
		}
	}
	return all
}

// A search finds a match exactly if brute force does, unless it says that it was truncated.
func TestSearchAgreesWithBruteForce(t *testing.T) {
	found, missed := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		all := clustered(random, rapid.IntRange(1, 400).Draw(t, "n"), rapid.IntRange(1, 5).Draw(t, "centres"), rapid.IntRange(0, 60).Draw(t, "spread"))
		distance := rapid.Uint8Range(0, 40).Draw(t, "distance")
		var index Index
		var kept []Fingerprint
		for _, f := range all {
			f.Distance = distance
			m := index.Search(&f)
			want := slices.ContainsFunc(kept, func(k Fingerprint) bool { return f.Matches(&k) })
			if m.Found != want && !m.Truncated || m.Found && !f.Matches(&kept[m.ID]) {
				t.Fatalf("%+v among %d; brute force finds a match: %v", m, len(kept), want)
			}
			if exact := slices.ContainsFunc(kept, func(k Fingerprint) bool { return k.Digest == f.Digest }); m.Exact != exact {
				t.Fatalf("%+v; there is an exact copy: %v", m, exact)
			}

			if m.Found && !m.Exact {
				found++
			} else if !m.Found && !m.Truncated {
				missed++
			}
			if !m.Exact { // keep near duplicates too, so that leaves split deeply
				index.Add(&f, uint64(len(kept)))
				kept = append(kept, f)
			}
		}
	})

	if found < 1000 || missed < 1000 {
		t.Errorf("only %d searches found a near duplicate, and %d found none", found, missed)
	}
}

// C28: adding the same fingerprints in another order gives the same results, also where searches are
// truncated.
func TestSearchIgnoresTheOrderOfInsertionC28(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	all := clustered(random, 30_000, 1, 40)
	kept, queries := all[1000:], all[:1000]
	var a, b Index
	for i := range kept {
		binary.BigEndian.PutUint32(kept[i].Digest[8:], uint32(i+1))
		a.Add(&kept[i], uint64(i))
	}

	for _, i := range random.Perm(len(kept)) {
		b.Add(&kept[i], uint64(i))
	}

	truncated, found := 0, 0
	for _, f := range queries {
		f.Distance = 12
		m := a.Search(&f)
		if other := b.Search(&f); other != m {
			t.Fatalf("%+v, but in another order %+v", m, other)
		}
		if m.Truncated {
			truncated++
		} else if m.Found {
			found++
		}
	}

	if truncated < 10 || found < 10 {
		t.Errorf("%d searches were truncated and %d found a match; the test needs both", truncated, found)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add((&Fingerprint{Digest: Digest{1}}).Encode())
	f.Add((&Fingerprint{Digest: Digest{1}, Near: true, Hash: Hash{1, 2, 3, 4}, Tone: Tone{5, 6, 7, 8}, Distance: 9}).Encode())
	f.Add([]byte{})
	f.Add([]byte{formatNear, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		if decoded, err := Decode(b); err == nil && !slices.Equal(decoded.Encode(), b) {
			t.Errorf("%x is encoded again as %x", b, decoded.Encode())
		}
	})
}

// A removed fingerprint matches nothing, however often its content is added and removed again.
func TestRemovedFingerprintMatchesNothing(t *testing.T) {
	current := uint64(0)
	index := Index{Removed: func(id uint64) bool { return id < current }}
	f := Fingerprint{Digest: Digest{1}, Near: true, Hash: Hash{1, 2, 3, 4}, Distance: 4}
	near := f
	near.Digest, near.Hash[3] = Digest{2}, 5
	for ; current < 3*leafSize; current++ {
		if index.Search(&f).Found || index.Search(&near).Found {
			t.Fatalf("fingerprint %d matches after its removal", current-1)
		}
		index.Add(&f, current)
		if exact, similar := index.Search(&f), index.Search(&near); !exact.Exact || !similar.Found || exact.ID != current || similar.ID != current {
			t.Fatalf("%+v and %+v, after adding %d", exact, similar, current)
		}
	}
}
