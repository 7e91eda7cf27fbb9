package lake

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

func TestAnIntactObjectPassesVerification(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte(digits))

	if err := l.Verify(t.Context(), object.Key); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestAReaderOfAWholeObjectDetectsAWrongBit(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, bytes.Repeat([]byte("pack"), 1000))

	flipBit(t, localPath(l, object.Key), 17)

	checkErrorIs(t, "read", errorOf(l.Read(t.Context(), object.Key)), ErrCorrupt)
	checkErrorIs(t, "verify", l.Verify(t.Context(), object.Key), ErrCorrupt)
}

// C26: one wrong bit is detected even if the base's checksum is cached, and a repaired base is used again.
func TestADeltaIsStoredOnlyWhileItsBaseIsIntact(t *testing.T) {
	const rows = 40_000
	random := rand.New(rand.NewPCG(1, 2))
	l := openUnsynced(t)
	base := writeVersion(t, l, lists.Tabulate(rows, func(i int) entry {
		// Random digests and offsets keep the compressed objects large.
		row := manifestRow(sample.Train, 1, 0, uint64(i))
		row.Digest = sha256.Sum256(fmt.Append(nil, i))
		return entry{row, loop.Address{Key: packKey(0), Offset: random.Int64N(1 << 40), Length: 1 + random.Int64N(1<<20)}}
	}))
	if base.addresses.Bytes < minChecksumBytes {
		t.Fatalf("got %d bytes of addresses, want at least %d", base.addresses.Bytes, minChecksumBytes)
	}

	for _, restarted := range []bool{false, true} {
		for _, object := range []loop.Object{base.manifest, base.addresses} {
			if restarted {
				l.checksums.Clear()
			}
			for _, intact := range []bool{false, true, false, true} {
				flipBit(t, localPath(l, object.Key), minChecksumBytes/2)

				stored := storesUnchangedDelta(t, l, base)

				if stored != intact {
					t.Errorf("%s, restarted %t: got stored = %t, want %t", object.Key, restarted, stored, intact)
				}
			}
		}
	}
}
