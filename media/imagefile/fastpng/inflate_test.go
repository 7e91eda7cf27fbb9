package fastpng

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	library "github.com/klauspost/compress/flate"
)

// randomStream compresses data that has rare bytes, and so long codes, and matches of all lengths and distances.
func randomStream(t testing.TB, rng *rand.Rand, size int) []byte {
	var raw []byte
	matchShare := rng.Float64() / 4
	for len(raw) < size {
		raw = append(raw, byte(rng.ExpFloat64()*12))
		if rng.Float64() < matchShare {
			from := len(raw) - 1 - rng.IntN(min(len(raw), 1<<rng.IntN(16)))
			for i := range rng.IntN(1 << rng.IntN(10)) {
				raw = append(raw, raw[from+i])
			}
		}
	}

	var stream bytes.Buffer
	writer, _ := flate.NewWriter(&stream, []int{flate.HuffmanOnly, 0, 1, 6}[rng.IntN(4)])
	for part := range slices.Chunk(raw, 1+size/(1+rng.IntN(3))) {
		_, _ = writer.Write(part) // a buffer never fails
		_ = writer.Flush()
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return stream.Bytes()
}

// inflates reports whether the inflater accepts a stream, and fails if compress/flate then gives another result.
func inflates(t *testing.T, f *inflater, stream []byte) bool {
	t.Helper()
	source := bytes.NewReader(stream)
	want, err := io.ReadAll(io.LimitReader(flate.NewReader(source), 1<<24))
	in := slices.Concat(stream, bytes.Repeat([]byte{0xa5}, slack))
	if len(want) > 0 && f.inflate(make([]byte, len(want)-1+slack), in) {
		t.Fatalf("%x fits into a buffer that is too short", stream)
	}

	out := make([]byte, len(want)+slack)
	ok := f.inflate(out, in)
	if ok && (err != nil || source.Len() > 0 || !bytes.Equal(out[:len(want)], want)) {
		t.Fatalf("%x: the result differs from that of compress/flate, whose error is %v", stream, err)
	}
	return ok
}

func TestInflateEqualsCompressFlate(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	f := new(inflater)
	for range 150 {
		stream := randomStream(t, rng, 1<<rng.IntN(18))
		if !inflates(t, f, stream) {
			t.Fatalf("%x is declined", stream)
		}

		for range 5 {
			damaged := slices.Clone(stream)
			damaged[rng.IntN(min(len(stream), 100))] ^= 1 << rng.IntN(8)
			inflates(t, f, damaged)
		}
		inflates(t, f, stream[:rng.IntN(len(stream))])
	}
}

// FuzzDecode rarely gets past the stream's checksum, so the inflater has its own target.
func FuzzInflate(f *testing.F) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 12 {
		f.Add(randomStream(f, rng, 1<<rng.IntN(12)))
	}
	reused := new(inflater)
	f.Fuzz(func(t *testing.T, stream []byte) { inflates(t, reused, stream) })
}

// BenchmarkInflate compares the inflater with the fastest library, on rows of 16-bit noise.
func BenchmarkInflate(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	var raw []byte
	for range 512 * 512 {
		raw = binary.BigEndian.AppendUint16(raw, uint16(int(rng.NormFloat64()*200)))
	}
	stream := deflate(b, raw)
	stream = stream[2 : len(stream)-4]
	out := make([]byte, len(raw)+slack)

	b.Run("own", func(b *testing.B) {
		f := new(inflater)
		in := slices.Concat(stream, make([]byte, slack))
		for b.Loop() {
			if !f.inflate(out, in) {
				b.Fatal("the stream is declined")
			}
		}
	})
	b.Run("klauspost", func(b *testing.B) {
		for b.Loop() {
			if _, err := io.ReadFull(library.NewReader(bytes.NewReader(stream)), out[:len(raw)]); err != nil {
				b.Fatal(err)
			}
		}
	})
}
