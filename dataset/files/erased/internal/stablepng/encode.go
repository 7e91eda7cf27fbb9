package stablepng

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/png"
	"io"
	"math"
	"sync"

	"github.com/klauspost/compress/flate"

	"hone/dataset/media/imagefile/fastpng"
	"hone/dataset/media/imagefile/pngwrite"
)

// The positions of some fields in a PNG file.
const (
	signatureSize = 8
	depthAt       = 24
	colourTypeAt  = 25
)

// chunkSize is the usual size of an IDAT chunk.
const chunkSize = 1 << 15

// bufferPool keeps the state of image/png.
type bufferPool struct{ pool sync.Pool }

func (b *bufferPool) Get() *png.EncoderBuffer {
	buffer, _ := b.pool.Get().(*png.EncoderBuffer)
	return buffer
}

func (b *bufferPool) Put(buffer *png.EncoderBuffer) { b.pool.Put(buffer) }

// These pools save allocations that cost several times as much as encoding a small image.
var (
	encoderBuffers bufferPool
	decompressors  = sync.Pool{New: func() any { return flate.NewReader(nil) }}
	chunkBuffers   = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, chunkSize) }}
)

// Encode returns an image as a PNG file, in the type that image/png would choose.
func Encode(img image.Image) ([]byte, error) {
	// Without compression, image/png only lays out the pixels, and the format leaves it no choice.
	var plain bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.NoCompression, BufferPool: &encoderBuffers}
	if err := encoder.Encode(&plain, img); err != nil {
		return nil, err
	}
	head, rows, err := split(plain.Bytes())
	if err != nil {
		return nil, err
	}

	channelsOfType := []int{0: 1, 2: 3, 4: 2, 6: 4} // none for a palette, whose indices are not filtered
	if pixelSize := channelsOfType[head[colourTypeAt]] * int(head[depthAt]) / 8; pixelSize > 0 {
		filterRows(rows, len(rows)/img.Bounds().Dy(), pixelSize)
	}

	file := chunkWriter(bytes.Clone(head))
	chunks, _ := chunkBuffers.Get().(*bufio.Writer)
	chunks.Reset(&file)
	defer chunkBuffers.Put(chunks)
	compress(rows, func(piece []byte) { _, _ = chunks.Write(piece) }) // a chunkWriter never fails
	_ = chunks.Flush()
	return pngwrite.AppendChunk(file, "IEND", nil), nil
}

// split returns the part of a file before its first IDAT chunk, and its decompressed rows.
func split(file []byte) (head, rows []byte, _ error) {
	stream := make([]byte, 0, len(file))
	for at := signatureSize; at < len(file); {
		size := int(binary.BigEndian.Uint32(file[at:]))
		if string(file[at+4:at+8]) == "IDAT" {
			if head == nil {
				head = file[:at]
			}
			stream = append(stream, file[at+8:at+8+size]...)
		}
		at += 8 + size + crc32.Size
	}

	const zlibHeaderSize = 2
	reader, _ := decompressors.Get().(io.Reader)
	defer decompressors.Put(reader)
	_ = reader.(flate.Resetter).Reset(bytes.NewReader(stream[zlibHeaderSize:]), nil) // it never fails
	out := bytes.NewBuffer(make([]byte, 0, len(file)+bytes.MinRead))
	_, err := out.ReadFrom(reader)
	return head, out.Bytes(), err
}

// chunkWriter is a file to which each write appends an IDAT chunk.
type chunkWriter []byte

func (w *chunkWriter) Write(data []byte) (int, error) {
	*w = pngwrite.AppendChunk(*w, "IDAT", data)
	return len(data), nil
}

// The row filters of PNG.
const (
	filterNone = iota
	filterSub
	filterUp
	filterAverage
	filterPaeth
)

// filterRows gives each row the filter with the smallest residuals. A row's first byte names its filter.
func filterRows(rows []byte, rowSize, pixelSize int) {
	// These two rows begin with a pixel of zeros, which is the left neighbour of the first pixel.
	row := make([]byte, pixelSize+rowSize-1)
	above := make([]byte, len(row))
	residuals := make([]byte, rowSize-1)

	for ; len(rows) > 0; rows = rows[rowSize:] {
		copy(row[pixelSize:], rows[1:rowSize])
		least := math.MaxInt
		for _, filter := range []byte{filterUp, filterPaeth, filterNone, filterSub, filterAverage} { // the first wins a tie
			applyFilter(filter, residuals, row, above)
			if cost := magnitude(residuals); cost < least {
				least = cost
				rows[0] = filter
				copy(rows[1:], residuals)
			}
		}
		row, above = above, row
	}
}

// applyFilter writes the residuals of a row to out. row and above are one pixel longer than out.
func applyFilter(filter byte, out, row, above []byte) {
	n := len(out)
	left, value := row[:n], row[len(row)-n:][:n]
	corner, up := above[:n], above[len(above)-n:][:n]
	switch filter {
	case filterNone:
		copy(out, value)
	case filterSub:
		for i := range out {
			out[i] = value[i] - left[i]
		}
	case filterUp:
		for i := range out {
			out[i] = value[i] - up[i]
		}
	case filterAverage:
		for i := range out {
			out[i] = value[i] - byte((int(left[i])+int(up[i]))/2)
		}
	case filterPaeth:
		for i := range out {
			out[i] = value[i] - byte(fastpng.Paeth(int(left[i]), int(up[i]), int(corner[i])))
		}
	}
}

// magnitude returns the sum of the absolute values of signed bytes.
func magnitude(residuals []byte) (sum int) {
	for _, residual := range residuals {
		signed := int(int8(residual))
		sum += max(signed, -signed)
	}
	return sum
}
