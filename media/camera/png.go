package camera

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image/color"
	"slices"
	"sync"

	"github.com/klauspost/compress/zlib"
)

// compressors holds zlib writers for reuse, since each allocates a megabyte. The output of compress/zlib depends on the
// version of Go, whereas go.mod pins this library (I4).
var compressors = sync.Pool{New: func() any {
	writer, _ := zlib.NewWriterLevel(nil, zlib.BestSpeed) // the level is valid
	return writer
}}

// png encodes the raster in its own type. Package image/png would turn grey with alpha into colour, and drop the alpha
// channel of an opaque image.
func (r *raster) png() []byte {
	colourType := []byte{0, pngAlpha, pngColour, pngColour | pngAlpha}[r.channels-1]
	if r.palette != nil {
		colourType = pngColour | pngPalette
	}

	header := binary.BigEndian.AppendUint32(nil, uint32(r.size.X))
	header = binary.BigEndian.AppendUint32(header, uint32(r.size.Y))
	header = append(header, byte(r.depth), colourType, 0, 0, 0) // the standard compression and filters, no interlacing
	file := appendChunk([]byte("\x89PNG\r\n\x1a\n"), "IHDR", header)

	if r.palette != nil {
		var colours, alphas []byte
		for _, entry := range r.palette {
			c := color.NRGBAModel.Convert(entry).(color.NRGBA)
			colours = append(colours, c.R, c.G, c.B)
			alphas = append(alphas, c.A)
		}
		file = appendChunk(file, "PLTE", colours)
		if slices.Min(alphas) < 0xff {
			file = appendChunk(file, "tRNS", alphas)
		}
	}

	file = appendChunk(file, "IDAT", r.compressedRows())
	return appendChunk(file, "IEND", nil)
}

func appendChunk(file []byte, name string, data []byte) []byte {
	file = binary.BigEndian.AppendUint32(file, uint32(len(data)))
	start := len(file)
	file = append(append(file, name...), data...)
	return binary.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(file[start:]))
}

// compressedRows returns the content of the IDAT chunk. Each row is stored as its difference from the row above.
func (r *raster) compressedRows() []byte {
	var out bytes.Buffer
	compressor := compressors.Get().(*zlib.Writer)
	defer compressors.Put(compressor)
	compressor.Reset(&out)

	const filterUp = 2
	rowValues := r.size.X * r.channels
	rowBytes := (rowValues*r.depth + 7) / 8
	above := make([]uint16, rowValues)
	filtered := make([]byte, 1+rowBytes)
	filtered[0] = filterUp
	for y := range r.size.Y {
		subtractRow(filtered[1:], r.row(y), above, r.depth)
		_, _ = compressor.Write(filtered) // a buffer never fails
		above = r.row(y)
	}
	_ = compressor.Close()
	return out.Bytes()
}

// subtractRow packs two rows of a bit depth into bytes, the most significant bit first, and subtracts those bytes.
func subtractRow(out []byte, row, above []uint16, depth int) {
	above = above[:len(row)]
	switch depth {
	case 8:
		out = out[:len(row)]
		for i, value := range row {
			out[i] = byte(value - above[i])
		}
	case 16:
		for i, value := range row {
			out[2*i] = byte(value>>8 - above[i]>>8)
			out[2*i+1] = byte(value - above[i])
		}
	default:
		clear(out)
		for i, value := range row {
			out[i*depth/8] += byte(value-above[i]) << (8 - depth - i*depth%8)
		}
	}
}
