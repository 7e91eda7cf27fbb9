package lake

import (
	"bytes"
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
	const rows = 20_000
	l := openUnsynced(t)
	base := writeVersion(t, l, lists.Tabulate(rows, func(i int) entry {
		address := loop.Address{Key: packKey(0), Offset: int64(i) * 1024, Length: 1024}
		return entry{manifestRow(sample.Train, 1, 0, uint64(i)), address}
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
				flipBit(t, localPath(l, object.Key), object.Bytes/2)

				stored := storesUnchangedDelta(t, l, base)

				if stored != intact {
					t.Errorf("%s, restarted %t: got stored = %t, want %t", object.Key, restarted, stored, intact)
				}
			}
		}
	}
}
