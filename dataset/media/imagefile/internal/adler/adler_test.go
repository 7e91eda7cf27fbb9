package adler

import (
	"bytes"
	"hash/adler32"
	"math/rand/v2"
	"testing"
)

func TestTheChecksumIsThatOfTheStandardLibrary(t *testing.T) {
	noise := make([]byte, 2*maxUnreduced+5)
	rand.NewChaCha8([32]byte{}).Read(noise)

	for _, all := range [][]byte{noise, bytes.Repeat([]byte{255}, len(noise))} {
		for _, size := range []int{0, 1, blockBytes - 1, blockBytes, 1000, len(all)} {
			data := all[:size]
			whole := Update(Initial, data)
			inParts := Update(Update(Initial, data[:size/3]), data[size/3:])
			if want := adler32.Checksum(data); whole != want || inParts != want {
				t.Errorf("%d bytes: %x, and %x in parts; want %x", size, whole, inParts, want)
			}
		}
	}
}
