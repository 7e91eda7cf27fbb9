// Package pngwrite writes PNG files for generated samples. Their bytes depend only on the pixels and on the version of
// the compression library in go.mod, and so are equal in a fleet of one release (I4). Those of image/png depend on the
// version of Go, and that package cannot write every type of pixel.
package pngwrite

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"

	"hone/dataset/media/imagefile/internal/adler"
)

// The first byte of a row names its filter, which stores each byte as its difference from a prediction.
const (
	FilterUp      = 2 // predicts the byte above
	filterAverage = 3 // predicts the mean of the bytes above and to the left
)

// Layout describes the pixels, in the terms of PNG's header.
type Layout struct {
	Size              image.Point
	Depth, ColourType byte
	// Palette has three bytes for each colour, and Alphas one. Either may be empty.
	Palette, Alphas []byte
}

// compressors makes and reuses compressors of a level. A new one costs several times as much as encoding a small image.
type compressors struct {
	level int
	pool  sync.Pool
}

var (
	withoutMatches = compressors{level: flate.HuffmanOnly}
	withMatches    = compressors{level: flate.BestSpeed}
)

// appendStream appends the data to file as a DEFLATE stream.
func (c *compressors) appendStream(file, data []byte) []byte {
	w, isReused := c.pool.Get().(*flate.Writer)
	if !isReused {
		w, _ = flate.NewWriter(nil, c.level) // the level is valid
	}
	defer c.pool.Put(w)

	stream := bytes.NewBuffer(file)
	w.Reset(stream)
	_, _ = w.Write(data) // writing to memory does not fail
	_ = w.Close()
	return stream.Bytes()
}

// compressBest searches for repeated bytes unless the rows are noisy, which means that more than this share of their size
// remains without a search. In noise, the search finds nothing, and the library then stores the rows uncompressed.
func compressBest(rows []byte, noisy float64) (stream []byte, by *compressors) {
	stream = withoutMatches.appendStream(make([]byte, 0, len(rows)), rows)
	if float64(len(stream)) > noisy*float64(len(rows)) {
		return stream, &withoutMatches
	}
	if searched := withMatches.appendStream(nil, rows); len(searched) < len(stream) {
		return searched, &withMatches
	}
	return stream, &withoutMatches
}

// A large image is compressed once, in the way that suits a probe: evenly spaced strips of its rows.
const (
	probeStrips = 16
	probeStrip  = 2 << 10 // bytes
	maxUnprobed = 4 * probeStrips * probeStrip
)

// appendCompressed appends the compressed rows to file.
func appendCompressed(file, rows []byte) []byte {
	if len(rows) <= maxUnprobed {
		stream, _ := compressBest(rows, 0.5)
		return append(file, stream...)
	}

	probe := make([]byte, 0, probeStrips*probeStrip)
	spacing := len(rows) / probeStrips
	for i := range probeStrips {
		probe = append(probe, rows[i*spacing+spacing/2:][:probeStrip]...)
	}
	stream, by := compressBest(probe, 1) // a search of the probe costs little

	expected := len(rows) / len(probe) * len(stream)
	return by.appendStream(slices.Grow(file, expected+expected/8), rows)
}

// File returns a file with rows that are already filtered.
func File(layout Layout, filteredRows []byte) []byte {
	header := binary.BigEndian.AppendUint32(nil, uint32(layout.Size.X))
	header = binary.BigEndian.AppendUint32(header, uint32(layout.Size.Y))
	header = append(header, layout.Depth, layout.ColourType, 0, 0, 0) // the standard compression and filters, no interlacing
	file := AppendChunk([]byte("\x89PNG\r\n\x1a\n"), "IHDR", header)

	if len(layout.Palette) > 0 {
		file = AppendChunk(file, "PLTE", layout.Palette)
	}
	if len(layout.Alphas) > 0 {
		file = AppendChunk(file, "tRNS", layout.Alphas)
	}

	start := len(file)
	file = append(beginChunk(file, "IDAT"), 0x78, 0x01) // zlib's header: DEFLATE, at the fastest level
	file = appendCompressed(file, filteredRows)
	file = endChunk(binary.BigEndian.AppendUint32(file, adler.Update(adler.Initial, filteredRows)), start)
	return AppendChunk(file, "IEND", nil)
}

// AppendChunk appends a chunk to a PNG file.
func AppendChunk(file []byte, name string, data []byte) []byte {
	return endChunk(append(beginChunk(file, name), data...), len(file))
}

// beginChunk appends room for a chunk's length, and its name.
func beginChunk(file []byte, name string) []byte { return append(append(file, 0, 0, 0, 0), name...) }

// endChunk completes the last chunk, which begins at start.
func endChunk(file []byte, start int) []byte {
	binary.BigEndian.PutUint32(file[start:], uint32(len(file)-start-8))
	return binary.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(file[start+4:]))
}
