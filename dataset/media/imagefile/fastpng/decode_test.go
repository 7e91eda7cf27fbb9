package fastpng

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"hash/crc32"
	"image/png"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const limit = 1 << 25

func makeChunk(kind string, data []byte) []byte {
	c := append(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), kind...), data...)
	return binary.BigEndian.AppendUint32(c, crc32.ChecksumIEEE(c[4:]))
}

func header(width, height, depth, colour int) []byte {
	size := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(width)), uint32(height))
	return makeChunk("IHDR", append(size, byte(depth), byte(colour), 0, 0, 0))
}

func assemble(chunks ...[]byte) []byte {
	return slices.Concat([]byte(signature), slices.Concat(chunks...), makeChunk("IEND", nil))
}

var compressor = zlib.NewWriter(nil)

func deflate(t testing.TB, raw []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	compressor.Reset(&b)
	if _, err := compressor.Write(raw); err != nil {
		t.Fatal(err)
	}
	if err := compressor.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// randomChunks returns the chunks of a valid file that decodeCommon supports, with any filter in any row.
func randomChunks(t testing.TB, rng *rand.Rand) [][]byte {
	width, height, depth, colour := 1+rng.IntN(12), 1+rng.IntN(12), 8<<rng.IntN(2), []int{grey, rgb, rgba}[rng.IntN(3)]
	var raw []byte
	spread := 1 << rng.IntN(9) // small values cause ties in the Paeth predictor
	for range height {
		raw = append(raw, byte(rng.IntN(5)))
		for range width * channels[colour] * depth / 8 {
			raw = append(raw, byte(rng.IntN(spread)))
		}
	}

	chunks := [][]byte{header(width, height, depth, colour), makeChunk("tEXt", []byte("a\x00b"))}
	for data := range slices.Chunk(deflate(t, raw), 1+rng.IntN(200)) {
		chunks = append(chunks, makeChunk("IDAT", data))
	}
	return chunks
}

// agree fails unless content decodes to the same image as with image/png, or is rejected by both.
func agree(t *testing.T, content []byte) {
	t.Helper()
	if config, err := png.DecodeConfig(bytes.NewReader(content)); err == nil && int64(config.Width)*int64(config.Height) > 1<<16 {
		return
	}

	want, wantErr := png.Decode(bytes.NewReader(content))
	f, err := Parse(content, limit)
	if err != nil {
		if wantErr == nil {
			t.Fatalf("%x: %v, but image/png decodes it", content, err)
		}
		return
	}

	if got, err := f.Decode(); (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%x: got %v, %v; want %v, %v", content, got, err, want, wantErr)
	}
}

func TestCommonFilesTakeTheFastPathAndEqualImagePNG(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		content := assemble(randomChunks(t, rng)...)
		if f, err := Parse(content, limit); err != nil || f.decodeCommon() == nil {
			t.Fatalf("%x does not take the fast path: %v", content, err)
		}
		agree(t, content)
	}
}

func TestDamagedAndUnusualFilesGetTheVerdictOfImagePNG(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 5000 {
		chunks := randomChunks(t, rng)
		i := rng.IntN(len(chunks))
		c := chunk(chunks[i])
		switch kind, data := string(c[4:8]), c.data(); rng.IntN(6) {
		case 0:
			c[rng.IntN(len(c))] ^= 1 << rng.IntN(8)
		case 1: // with a valid checksum
			data[rng.IntN(len(data))] ^= 1 << rng.IntN(8)
			chunks[i] = makeChunk(kind, data)
		case 2:
			chunks = slices.Delete(chunks, i, i+1)
		case 3:
			chunks = slices.Insert(chunks, rng.IntN(len(chunks)+1), chunks[i])
		case 4:
			kind = []string{"PLTE", "tRNS", "IDAT", "IEND", "gAMA"}[rng.IntN(5)]
			chunks = slices.Insert(chunks, rng.IntN(len(chunks)+1), makeChunk(kind, make([]byte, rng.IntN(7))))
		case 5:
			chunks[i] = makeChunk(kind, append(data, 0))
		}
		agree(t, assemble(chunks...))
	}
}

func TestPaethEqualsItsDefinition(t *testing.T) {
	distance := func(a, b int) int { return max(a-b, b-a) }
	for i := range 1 << 24 {
		left, up, corner := i>>16, i>>8&0xff, i&0xff
		estimate, want := left+up-corner, left
		if distance(estimate, up) < distance(estimate, want) {
			want = up
		}
		if distance(estimate, corner) < distance(estimate, want) {
			want = corner
		}
		if got := Paeth(left, up, corner); got != want {
			t.Fatalf("Paeth(%d, %d, %d) = %d, want %d", left, up, corner, got, want)
		}
	}
}

// allocated returns the bytes that run allocates.
func allocated(run func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

func TestBombsNeedLittleMemory(t *testing.T) {
	zeros := deflate(t, make([]byte, 32<<20))
	small := makeChunk("IDAT", deflate(t, make([]byte, 4*5)))
	whole := assemble(header(4, 4, 8, grey), small)
	for name, c := range map[string]struct {
		content []byte
		problem string // empty: valid
	}{
		"too many pixels":                 {assemble(header(65535, 65535, 8, grey), small), "has 65535 x 65535 pixels"},
		"a large header without data":     {assemble(header(5792, 5792, 16, rgba), small), "has too little image data"},
		"one long row without data":       {assemble(header(limit, 1, 16, rgba), small), "has too little image data"},
		"a large stream, a small header":  {assemble(header(4, 4, 8, grey), makeChunk("IDAT", zeros)), "too much pixel data"},
		"a large truncated image":         {assemble(header(5792, 5792, 8, grey), makeChunk("IDAT", zeros))[:len(zeros)], "is truncated"},
		"without its last byte":           {whole[:len(whole)-1], "is truncated"},
		"a chunk that claims 2 GiB":       {assemble(header(4, 4, 8, grey), []byte("\x7f\xff\xff\xffzTXt"), small), "is truncated"},
		"compressed text is not expanded": {assemble(header(4, 4, 8, grey), makeChunk("zTXt", append([]byte("a\x00\x00"), zeros...)), small), ""},
		"a large chunk is not copied":     {assemble(header(4, 4, 8, grey), makeChunk("teSt", make([]byte, 8<<20)), small), ""},
	} {
		var err error
		used := allocated(func() {
			var f *File
			if f, err = Parse(c.content, limit); err == nil {
				_, err = f.Decode()
			}
		})
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) || used > 1<<20 {
			t.Errorf("%s: %v after allocating %d bytes; want %q", name, err, used, c.problem)
		}
	}
}

func TestMemoryBoundsWhatDecodeAllocates(t *testing.T) {
	for _, c := range []struct{ width, height, depth, colour int }{
		{700, 700, 8, rgb}, {700, 700, 16, greyAlpha}, {2000, 2000, 1, grey}, {200_000, 1, 16, rgba},
	} {
		raw := make([]byte, c.height*(1+c.width*channels[c.colour]*c.depth/8))
		f, err := Parse(assemble(header(c.width, c.height, c.depth, c.colour), makeChunk("IDAT", deflate(t, raw))), limit)
		if err != nil {
			t.Fatal(err)
		}
		if used := allocated(func() { _, err = f.Decode() }); err != nil || used > f.Memory() {
			t.Errorf("%+v: %v; allocated %d bytes, more than %d", c, err, used, f.Memory())
		}
	}
}

// The checksums of the chunks are repaired, or the fuzzer would rarely reach the image data.
func FuzzDecode(f *testing.F) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 12 {
		f.Add(assemble(randomChunks(f, rng)...))
	}

	f.Fuzz(func(t *testing.T, content []byte) {
		agree(t, content)
		if HasSignature(content) {
			repaired := &File{content: bytes.Clone(content)}
			for c := range repaired.chunks() {
				binary.BigEndian.PutUint32(c[len(c)-4:], crc32.ChecksumIEEE(c[4:len(c)-4]))
			}
			agree(t, repaired.content)
		}
	})
}
