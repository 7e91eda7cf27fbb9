package fastjpeg

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// writer encodes random coefficients. It covers what image/jpeg cannot write: other subsamplings, restart markers,
// codes of every length, and values that overflow the transform.
type writer struct {
	file    []byte
	pending uint64
	count   int
}

func (w *writer) segment(marker byte, data ...byte) {
	w.file = binary.BigEndian.AppendUint16(append(w.file, 0xff, marker), uint16(2+len(data)))
	w.file = append(w.file, data...)
}

func (w *writer) write(value, count int) {
	w.pending = w.pending<<count | uint64(value)&(1<<count-1)
	for w.count += count; w.count >= 8; w.count -= 8 {
		w.file = append(w.file, byte(w.pending>>(w.count-8)))
		if w.file[len(w.file)-1] == 0xff {
			w.file = append(w.file, 0)
		}
	}
}

func (w *writer) endInterval(marker byte) {
	w.write(0xff, -w.count&7)
	w.file = append(w.file, 0xff, marker)
}

// code maps each symbol to its bits and their number.
type code [maxSymbols]struct{ bits, length int }

// table writes a Huffman table in which the symbols have random lengths.
func (w *writer) table(rng *rand.Rand, classAndNumber byte) (c code) {
	counts := []byte{0, 1, 1, 1, 1, 2, 4, 8, 16, 32, 32, 32, 32, 32, 31, 31}
	var symbols []byte
	for _, symbol := range rng.Perm(maxSymbols) {
		symbols = append(symbols, byte(symbol))
	}
	w.segment(markerHuffman, slices.Concat([]byte{classAndNumber}, counts, symbols)...)

	next := 0
	for i, count := range counts {
		for _, symbol := range symbols[:count] {
			c[symbol].bits = next
			c[symbol].length = i + 1
			next++
		}
		symbols = symbols[count:]
		next <<= 1
	}
	return c
}

func (w *writer) symbol(c *code, zeros, value int) {
	size := bits.Len(uint(max(value, -value)))
	w.write(c[zeros<<4|size].bits, c[zeros<<4|size].length)
	if value < 0 {
		value--
	}
	w.write(value, size)
}

func (w *writer) block(rng *rand.Rand, dc, ac *code, spread, gap int) {
	w.symbol(dc, 0, rng.IntN(2*spread+1)-spread)
	for k := 1; k < blockSize; k++ {
		zeros := rng.IntN(gap)
		k += zeros
		if k >= blockSize {
			w.symbol(ac, 0, 0)
			return
		}
		for ; zeros > 15; zeros -= 16 {
			w.symbol(ac, 15, 0)
		}
		w.symbol(ac, zeros, (1+rng.IntN(spread))*(1-2*rng.IntN(2)))
	}
}

// randomFile returns a valid file that Decode supports.
func randomFile(rng *rand.Rand) []byte {
	w := &writer{file: []byte("\xff\xd8")}
	w.segment(markerComment, 0xff, markerEnd)
	largestStep := 1<<(1+rng.IntN(8)) - 1
	for number := range byte(2) {
		steps := []byte{number}
		for range blockSize {
			steps = append(steps, byte(1+rng.IntN(largestStep)))
		}
		w.segment(markerQuantisation, steps...)
	}

	width, height := 1+rng.IntN(40), 1+rng.IntN(40)
	across, down := 1+rng.IntN(2), 1+rng.IntN(2)
	frame := []byte{8, 0, byte(height), 0, byte(width), 3, 1, byte(across<<4 | down), 0, 2, 0x11, 1, 3, 0x11, 1}
	scan := []byte{3, 1, 0x00, 2, 0x11, 3, 0x11, 0, 63, 0}
	tablesOfBlocks := append(make([]int, across*down), 1, 1)
	if isGrey := rng.IntN(4) == 0; isGrey {
		frame = frame[:9]
		frame[5] = 1
		scan = []byte{1, 1, 0x00, 0, 63, 0}
		tablesOfBlocks = []int{0}
		across, down = 1, 1
	}
	w.segment(markerBaseline, frame...)

	dc := []code{w.table(rng, 0x00), w.table(rng, 0x01)}
	ac := []code{w.table(rng, 0x10), w.table(rng, 0x11)}
	interval := rng.IntN(4)
	w.segment(markerRestartInterval, 0, byte(interval))
	w.segment(markerScan, scan...)

	spread, gap := 1<<(1+rng.IntN(15))-1, 1+rng.IntN(40)
	for mcu := range (1 + (width-1)/(8*across)) * (1 + (height-1)/(8*down)) {
		if mcu > 0 && interval > 0 && mcu%interval == 0 {
			w.endInterval(byte(markerFirstRestart + (mcu/interval-1)%8))
		}
		for _, table := range tablesOfBlocks {
			w.block(rng, &dc[table], &ac[table], spread, gap)
		}
	}
	w.endInterval(markerEnd)
	return w.file
}

// agree reports whether Decode accepts a file, and fails if image/jpeg then gives another result.
func agree(t *testing.T, content []byte) bool {
	t.Helper()
	got := Decode(content)
	if hasTransform && (Preview(content) == nil) != (got == nil) {
		t.Fatalf("%x: Preview disagrees with Decode", content)
	}
	if got == nil {
		return false
	}
	if want, err := jpeg.Decode(bytes.NewReader(content)); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%x: the image differs from that of image/jpeg, whose error is %v", content, err)
	}
	return true
}

func TestCommonFilesAreDecodedExactlyAsByImageJPEG(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		if content := randomFile(rng); agree(t, content) != hasTransform {
			t.Fatalf("%x is declined", content)
		}
	}

	noise := image.NewRGBA(image.Rect(0, 0, 75, 50))
	for i := range noise.Pix {
		noise.Pix[i] = byte(rng.IntN(256))
	}
	for _, quality := range []int{1, 50, 100} {
		var file bytes.Buffer
		if err := jpeg.Encode(&file, noise, &jpeg.Options{Quality: quality}); err != nil || agree(t, file.Bytes()) != hasTransform {
			t.Errorf("quality %d is declined: %v", quality, err)
		}
	}
}

func TestDamagedFilesAreDeclinedOrDecodedAsByImageJPEG(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 5000 {
		content := randomFile(rng)
		switch at := rng.IntN(len(content)); rng.IntN(4) {
		case 0:
			content = content[:at]
		case 1:
			content = slices.Delete(content, at, at+1)
		default:
			content[at] ^= 1 << rng.IntN(8)
		}
		agree(t, content)
	}
}

func TestAPreviewHasTheMeanOfEachBlock(t *testing.T) {
	img := image.NewRGBA(image.Rect(0, 0, 20, 8))
	levels := []byte{10, 130, 250}
	for i := range img.Pix {
		img.Pix[i] = levels[i/4%20/8]
	}
	var file bytes.Buffer
	if err := jpeg.Encode(&file, img, &jpeg.Options{Quality: 100}); err != nil {
		t.Fatal(err)
	}

	if got := Preview(file.Bytes()).Pix; !slices.Equal(got, levels) {
		t.Errorf("got %v, want %v", got, levels)
	}
}

func TestFilesInRGBAreDeclined(t *testing.T) {
	var file bytes.Buffer
	if err := jpeg.Encode(&file, image.NewRGBA(image.Rect(0, 0, 8, 8)), nil); err != nil {
		t.Fatal(err)
	}
	w := &writer{file: []byte("\xff\xd8")}
	w.segment(markerAdobe, []byte("Adobe\x00\x64\x00\x00\x00\x00\x00")...)
	if agree(t, append(w.file, file.Bytes()[2:]...)) {
		t.Error("the file is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 12 {
		f.Add(randomFile(rng))
	}
	f.Fuzz(func(t *testing.T, content []byte) { agree(t, content) })
}
