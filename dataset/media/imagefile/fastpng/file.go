package fastpng

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"image"
	"image/png"
	"iter"
	"strings"
)

const (
	signature = "\x89PNG\r\n\x1a\n"
	// chunkOverhead is the size of a chunk's length, type and checksum.
	chunkOverhead = 12
	// maxRatio is the highest compression ratio of DEFLATE: 258 bytes in two bits.
	maxRatio = 1032
)

// The colour types of PNG.
const (
	grey      = 0
	rgb       = 2
	indexed   = 3
	greyAlpha = 4
	rgba      = 6
)

// channels is the number of stored values per pixel, by colour type.
var channels = [...]int{grey: 1, rgb: 3, indexed: 1, greyAlpha: 2, rgba: 4}

// File is a PNG file whose chunks are complete.
type File struct {
	image.Config

	content []byte
	// depth is the number of bits per channel, and colour the colour type.
	depth, colour int
	interlaced    bool
	// transparent is true if the file has a tRNS chunk.
	transparent bool
	// compressed is the total length of the IDAT chunks.
	compressed int
}

// HasSignature reports whether content starts as a PNG file does.
func HasSignature(content []byte) bool { return bytes.HasPrefix(content, []byte(signature)) }

// Parse checks the header and the lengths of the chunks. The File refers to content.
func Parse(content []byte, maxPixels int64) (*File, error) {
	config, err := png.DecodeConfig(bytes.NewReader(content))
	if err != nil {
		return nil, invalidError(err)
	}
	if int64(config.Width)*int64(config.Height) > maxPixels {
		return nil, fmt.Errorf("has %d x %d pixels; at most %d in all are allowed",
			config.Width, config.Height, maxPixels)
	}

	f := &File{Config: config, content: content}
	ended := false
	for c := range f.chunks() {
		switch data := c.data(); {
		case c.is("IHDR") && f.depth == 0: // the first header, which DecodeConfig has validated
			f.depth = int(data[8])
			f.colour = int(data[9])
			f.interlaced = data[12] != 0
		case c.is("tRNS"):
			f.transparent = true
		case c.is("IDAT"):
			f.compressed += len(data)
		case c.is("IEND"):
			ended = true
		}
	}

	// Reject a small file that claims a huge image, before anything is allocated for it.
	switch {
	case !ended:
		return nil, errors.New("is truncated: the IEND chunk is missing")
	case int64(f.compressed)*maxRatio < f.rowBytes()*int64(f.Height):
		return nil, fmt.Errorf("has too little image data for %d x %d pixels", f.Width, f.Height)
	}
	return f, nil
}

// rowBytes returns the size of a decompressed row, without its filter byte.
func (f *File) rowBytes() int64 {
	return (int64(f.Width)*int64(channels[f.colour]*f.depth) + 7) / 8
}

// Memory returns an upper bound of the bytes that Decode uses at once.
func (f *File) Memory() int64 {
	// A decoded image has four channels, unless it is indexed or opaque grey.
	pixelBytes := int64(max(1, f.depth/8))
	if f.colour != indexed && (f.colour != grey || f.transparent) {
		pixelBytes *= 4
	}

	pixels := pixelBytes * int64(f.Width) * int64(f.Height)
	rows := 2 * (f.rowBytes() + 8) // PNG's filters need the current row and the previous one
	if f.interlaced {              // image/png decodes each pass into an image and rows of its own
		pixels = 2 * pixels
		rows = 4 * rows
	}
	const decompressor = 256 << 10
	filterBytes := int64(f.Height)
	return pixels + filterBytes + rows + int64(f.compressed) + decompressor
}

// chunk is a whole chunk, with its length, type and checksum.
type chunk []byte

func (c chunk) is(kind string) bool { return string(c[4:8]) == kind }
func (c chunk) data() []byte        { return c[8 : len(c)-4] }

// chunks yields the chunks up to IEND, or up to the first incomplete one.
func (f *File) chunks() iter.Seq[chunk] {
	return func(yield func(chunk) bool) {
		for rest := f.content[len(signature):]; len(rest) >= chunkOverhead; {
			size := chunkOverhead + int64(binary.BigEndian.Uint32(rest))
			if size > int64(len(rest)) {
				return
			}

			c := chunk(rest[:size])
			if !yield(c) || c.is("IEND") {
				return
			}
			rest = rest[size:]
		}
	}
}

// invalidError rewords an error of image/png.
func invalidError(err error) error {
	text := strings.TrimPrefix(err.Error(), "png: ")
	return errors.New("is not a PNG: " + strings.TrimPrefix(text, "invalid format: "))
}

// HashPixels hashes the chunks that decide the pixels, and so no metadata such as a date. It decodes nothing.
func (f *File) HashPixels(h hash.Hash) {
	for c := range f.chunks() {
		if c.is("IHDR") || c.is("PLTE") || c.is("tRNS") || c.is("IDAT") {
			h.Write(c.data())
		}
	}
}
