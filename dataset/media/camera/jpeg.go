package camera

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"math/bits"
	"slices"
)

const (
	maxJPEGSide = 0xffff
	blockValues = blockSide * blockSide
)

// zigzag lists the frequencies in the order of a file: along the diagonals, in alternating directions.
var zigzag = func() (order []int) {
	for diagonal := range 2*blockSide - 1 {
		for x := max(0, diagonal-blockSide+1); x <= min(diagonal, blockSide-1); x++ {
			if diagonal%2 == 0 {
				order = append(order, (diagonal-x)*blockSide+x)
			} else {
				order = append(order, x*blockSide+diagonal-x)
			}
		}
	}
	return order
}()

// jpegHeader is a file up to its entropy-coded data, with its tables for luma and for chroma.
type jpegHeader struct {
	content []byte
	steps   [2][blockValues]int32
	// codes has the Huffman tables of DC and of AC coefficients.
	codes [2][2]huffmanTable
}

type huffmanTable [256]struct{ code, length uint16 }

// newJPEGHeader lets image/jpeg encode an empty image, reads the tables, and corrects the size.
func newJPEGHeader(size image.Point, channels, quality int) *jpegHeader {
	var file bytes.Buffer
	empty := &raster{channels: channels, depth: 8}
	_ = jpeg.Encode(&file, empty.image(), &jpeg.Options{Quality: quality}) // a buffer never fails

	// A segment is FF, a marker, and a 16-bit length that includes itself.
	const markerFrame, markerHuffman, markerScan, markerQuantisation = 0xc0, 0xc4, 0xda, 0xdb
	h := &jpegHeader{content: file.Bytes()}
	file.Next(2) // the start-of-image marker
	for {
		marker := file.Next(2)[1]
		segment := file.Next(int(binary.BigEndian.Uint16(file.Next(2))) - 2)
		switch marker {
		case markerFrame:
			binary.BigEndian.PutUint16(segment[1:], uint16(size.Y))
			binary.BigEndian.PutUint16(segment[3:], uint16(size.X))
		case markerQuantisation:
			for ; len(segment) > 0; segment = segment[1+blockValues:] {
				for i, frequency := range zigzag {
					h.steps[segment[0]][frequency] = int32(segment[1+i])
				}
			}
		case markerHuffman:
			for len(segment) > 0 {
				segment = h.codes[segment[0]&0xf][segment[0]>>4].read(segment[1:])
			}
		case markerScan:
			h.content = h.content[:len(h.content)-file.Len()]
			return h
		}
	}
}

// read parses the number of codes of each length and their symbols, and returns what follows.
func (t *huffmanTable) read(segment []byte) (rest []byte) {
	const maxLength = 16
	rest = segment[maxLength:]
	var code uint16
	for i, count := range segment[:maxLength] {
		for _, symbol := range rest[:count] {
			t[symbol].code = code
			t[symbol].length = uint16(i + 1)
			code++
		}
		rest = rest[count:]
		code *= 2
	}
	return rest
}

// jpeg encodes an 8-bit raster without alpha, to the same bytes as image/jpeg. The sides must not exceed maxJPEGSide.
func (r *raster) jpeg(quality int) []byte {
	h := newJPEGHeader(r.size, r.channels, quality)
	b := newBand(r.size, r.channels, h)
	squares := len(b.colours[0]) / b.height
	blocks := newRows[int32](len(b.strips), blockSide*len(b.colours[0]))

	var w scanWriter
	for top := 0; top < r.size.Y; top += b.height {
		b.quantise(top, r.readRow)
		for i, s := range b.strips {
			for position, frequency := range zigzag {
				interleave(blocks[i][position:], s.coefficients(frequency), blockValues)
			}
		}

		for square := range squares {
			for i, s := range b.strips {
				component := max(i-1, 0)
				values := blockSide * len(s.pixels[0]) / squares
				for at := square * values; at < (square+1)*values; at += blockValues {
					w.writeBlock((*[blockValues]int32)(blocks[i][at:]), component, &h.codes[min(component, 1)])
				}
			}
		}
	}
	return slices.Concat(h.content, w.finish(), []byte("\xff\xd9"))
}

// scanWriter writes the entropy-coded data of a baseline JPEG.
type scanWriter struct {
	out []byte
	// The low count bits of pending are not yet in out.
	pending uint64
	count   int
	lastDC  [3]int32
}

// writeBlock writes coefficients that are in zigzag order.
func (w *scanWriter) writeBlock(block *[blockValues]int32, component int, codes *[2]huffmanTable) {
	w.write(&codes[0], 0, block[0]-w.lastDC[component])
	w.lastDC[component] = block[0]

	// A bit for each AC coefficient other than 0 avoids a branch that the CPU cannot predict.
	var remaining uint64
	for i := blockValues - 1; i > 0; i-- {
		remaining = 2*remaining + uint64(uint32(block[i]|-block[i])>>31)
	}

	const maxZeros = 15
	for at := 0; remaining != 0; {
		zeros := min(bits.TrailingZeros64(remaining), maxZeros)
		remaining >>= zeros + 1
		at += zeros + 1
		w.write(&codes[1], zeros, block[at])
	}
	if block[blockValues-1] == 0 {
		w.write(&codes[1], 0, 0) // end of block
	}
}

// write writes a run of zeros and the value after it.
func (w *scanWriter) write(table *huffmanTable, zeros int, value int32) {
	// The masks of the shifts save range checks.
	sign := value >> 31
	value += sign // ones' complement
	size := bits.Len32(uint32(value^sign)) & 15
	symbol := table[uint8(zeros<<4|size)]
	length := (int(symbol.length) + size) & 31

	w.pending = w.pending<<length | uint64(symbol.code)<<size | uint64(value)&(1<<size-1)
	w.count += length
	if w.count >= 32 {
		w.count -= 32
		w.out = binary.BigEndian.AppendUint32(w.out, uint32(w.pending>>(w.count&31)))
	}
}

// finish pads the last byte with ones, and escapes the bytes that would start a marker.
func (w *scanWriter) finish() []byte {
	last := binary.BigEndian.AppendUint64(nil, ^(^w.pending << (64 - w.count)))
	w.out = append(w.out, last[:(w.count+7)/8]...)
	return bytes.ReplaceAll(w.out, []byte{0xff}, []byte{0xff, 0})
}
