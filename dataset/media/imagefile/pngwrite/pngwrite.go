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

// compressors saves an allocation that costs several times as much as encoding a small image.
var compressors = sync.Pool{New: func() any {
	w, _ := zlib.NewWriterLevel(nil, zlib.BestSpeed) // the level is valid
	return w
}}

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

	var stream bytes.Buffer
	compressor := compressors.Get().(*zlib.Writer)
	defer compressors.Put(compressor)
	compressor.Reset(&stream)
	_, _ = compressor.Write(filteredRows) // writing to memory does not fail
	_ = compressor.Close()

	file = AppendChunk(file, "IDAT", stream.Bytes())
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
