// Package pngwrite writes PNG files for generated samples. Their bytes depend only on the pixels and on the version of
// the compression library in go.mod, and so are equal in a fleet of one release (I4). Those of image/png depend on the
// version of Go, and that package cannot write every type of pixel.
package pngwrite

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"sync"

	"github.com/klauspost/compress/zlib"
)

// FilterUp is the first byte of a row that holds its difference from the row above.
const FilterUp = 2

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
	withoutMatches = compressors{level: zlib.HuffmanOnly}
	withMatches    = compressors{level: zlib.BestSpeed}
)

func (c *compressors) compress(data []byte) []byte {
	w, isReused := c.pool.Get().(*zlib.Writer)
	if !isReused {
		w, _ = zlib.NewWriterLevel(nil, c.level) // the level is valid
	}
	defer c.pool.Put(w)

	var stream bytes.Buffer
	w.Reset(&stream)
	_, _ = w.Write(data) // writing to memory does not fail
	_ = w.Close()
	return stream.Bytes()
}

// compress searches for repeated bytes only in an image with flat regions. In noise, that search finds nothing, and the
// library would then store the rows without any compression.
func compress(rows []byte) []byte {
	stream := withoutMatches.compress(rows)
	if isNoisy := len(stream) > len(rows)/2; isNoisy {
		return stream
	}
	if searched := withMatches.compress(rows); len(searched) < len(stream) {
		return searched
	}
	return stream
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

	file = AppendChunk(file, "IDAT", compress(filteredRows))
	return AppendChunk(file, "IEND", nil)
}

// Grey returns a file of 8-bit grey pixels, which are given row by row.
func Grey(pixels []byte, size image.Point) []byte {
	rows := make([]byte, 0, len(pixels)+size.Y)
	above := make([]byte, size.X)
	for y := range size.Y {
		row := pixels[y*size.X:][:size.X]
		rows = append(rows, FilterUp)
		for x, value := range row {
			rows = append(rows, value-above[x])
		}
		above = row
	}
	return File(Layout{Size: size, Depth: 8}, rows)
}

// AppendChunk appends a chunk to a PNG file.
func AppendChunk(file []byte, name string, data []byte) []byte {
	file = binary.BigEndian.AppendUint32(file, uint32(len(data)))
	start := len(file)
	file = append(append(file, name...), data...)
	return binary.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(file[start:]))
}
