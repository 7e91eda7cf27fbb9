package fastpng

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"image"
	"image/png"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"

	"hone/dataset/media/imagefile/internal/adler"
)

// Decode returns the image that image/png would return.
func (f *File) Decode() (image.Image, error) {
	if decoded := f.decodeCommon(); decoded != nil {
		return decoded, nil
	}
	decoded, err := png.Decode(bytes.NewReader(f.content))
	if err != nil {
		return nil, invalidError(err)
	}
	return decoded, nil
}

// decoder holds the buffers that are reused between images.
type decoder struct {
	stream   []byte // the concatenated IDAT chunks
	source   bytes.Reader
	inflater io.ReadCloser
}

var decoders = sync.Pool{New: func() any { return &decoder{inflater: flate.NewReader(nil)} }}

// maxPooled is the size of the largest buffer that is kept for reuse.
const maxPooled = 16 << 20

// decodeCommon is the fast path, for plain grey, RGB and RGBA files of 8 or 16 bits. It returns nil for a file that is
// unusual or invalid in any way, so that image/png decides on it.
func (f *File) decodeCommon() image.Image {
	if f.interlaced || f.transparent || f.depth < 8 || f.colour == greyAlpha || f.colour == indexed {
		return nil
	}

	d := decoders.Get().(*decoder)
	defer func() {
		if cap(d.stream) <= maxPooled {
			decoders.Put(d)
		}
	}()

	if !d.open(f) {
		return nil
	}

	// The decompressed stream has, for each row, a byte that names its filter and then its filtered pixels. Each row is
	// finished while it is in the processor's cache.
	size := int(f.rowBytes())
	pixelBytes := channels[f.colour] * f.depth / 8
	stride := size
	if f.colour == rgb {
		stride = size / 3 * 4
	}
	pix := make([]byte, stride*f.Height)
	checksum := uint32(adler.Initial)

	// Filters refer to the row above, which is all zeros for the first.
	row := make([]byte, 1+size)
	above := make([]byte, 1+size)
	for out := range slices.Chunk(pix, stride) {
		if _, err := io.ReadFull(d.inflater, row); err != nil {
			return nil
		}
		checksum = adler.Update(checksum, row)
		if !unfilter(row[0], row[1:], above[1:], pixelBytes) {
			return nil
		}

		// Package image has no type for RGB without alpha.
		switch {
		case f.colour != rgb:
			copy(out, row[1:])
		case f.depth == 8:
			addAlpha8(out, row[1:])
		default:
			addAlpha16(out, row[1:])
		}
		row, above = above, row
	}
	if !d.endsWith(checksum) {
		return nil
	}
	return f.imageOf(pix, stride)
}

// The DEFLATE stream lies between zlib's header and its checksum.
const headerBytes, checksumBytes = 2, 4

// endsWith reports whether the DEFLATE stream has ended, and is followed only by this checksum.
func (d *decoder) endsWith(checksum uint32) bool {
	surplus, err := d.inflater.Read(make([]byte, 1))
	hasEnded := surplus == 0 && errors.Is(err, io.EOF) && d.source.Len() == 0
	return hasEnded && checksum == binary.BigEndian.Uint32(d.stream[len(d.stream)-checksumBytes:])
}

// open verifies the chunks and the zlib header, and begins to decompress the image data.
func (d *decoder) open(f *File) bool {
	d.stream = slices.Grow(d.stream[:0], f.compressed)
	chunkIndex := 0
	lastData := 0 // the index of the latest IDAT chunk
	for c := range f.chunks() {
		// Every checksum must match, IHDR must be the first chunk and only that, and the IDAT chunks must be
		// consecutive. A chunk is its length (4 bytes), its type and data, and the checksum of those two (4 bytes).
		intact := crc32.ChecksumIEEE(c[4:len(c)-4]) == binary.BigEndian.Uint32(c[len(c)-4:])
		if !intact || c.is("IHDR") != (chunkIndex == 0) {
			return false
		}

		switch {
		case c.is("IDAT") && (lastData == 0 || lastData == chunkIndex-1):
			d.stream = append(d.stream, c.data()...)
			lastData = chunkIndex
		case c.is("IDAT"), c.is("PLTE"), c.is("IEND") && len(c.data()) > 0:
			return false // data after a gap, a palette, or an end marker that is not empty
		}
		chunkIndex++
	}

	// The stream needs at least its 2-byte header and its 4-byte checksum. The header must declare DEFLATE with a
	// window of at most 32 KiB, have no preset dictionary, and be a multiple of 31 (RFC 1950).
	s := d.stream
	if len(s) < headerBytes+checksumBytes || s[0]&0x8f != 8 || s[1]&0x20 != 0 || binary.BigEndian.Uint16(s)%31 != 0 {
		return false
	}
	d.source.Reset(s[headerBytes : len(s)-checksumBytes])
	return d.inflater.(flate.Resetter).Reset(&d.source, nil) == nil
}

// imageOf returns the pixels as an image of the type that image/png uses for the file.
func (f *File) imageOf(pix []byte, stride int) image.Image {
	bounds := image.Rect(0, 0, f.Width, f.Height)
	switch [2]int{f.colour, f.depth} {
	case [2]int{grey, 8}:
		return &image.Gray{Pix: pix, Stride: stride, Rect: bounds}
	case [2]int{grey, 16}:
		return &image.Gray16{Pix: pix, Stride: stride, Rect: bounds}
	case [2]int{rgb, 8}:
		return &image.RGBA{Pix: pix, Stride: stride, Rect: bounds}
	case [2]int{rgb, 16}:
		return &image.RGBA64{Pix: pix, Stride: stride, Rect: bounds}
	case [2]int{rgba, 8}:
		return &image.NRGBA{Pix: pix, Stride: stride, Rect: bounds}
	}
	return &image.NRGBA64{Pix: pix, Stride: stride, Rect: bounds}
}

// addAlpha8 copies 8-bit RGB pixels to opaque RGBA pixels.
func addAlpha8(out, row []byte) {
	// Move four pixels at a time, and then a word for each, and set each pixel's last byte.
	// The last pixel has no fourth byte to read.
	const opaque = 0xff<<56 | 0xff<<24
	for ; len(row) >= 14 && len(out) >= 16; row, out = row[12:], out[16:] {
		first, second := binary.LittleEndian.Uint64(row), binary.LittleEndian.Uint64(row[6:])
		binary.LittleEndian.PutUint64(out, first&0xffffff|first>>24<<32|opaque)
		binary.LittleEndian.PutUint64(out[8:], second&0xffffff|second>>24<<32|opaque)
	}
	for ; len(row) >= 4 && len(out) >= 4; row, out = row[3:], out[4:] {
		binary.LittleEndian.PutUint32(out, binary.LittleEndian.Uint32(row)|0xff<<24)
	}
	copy(out, row)
	out[3] = 0xff
}

// addAlpha16 is addAlpha8 for 16 bits.
func addAlpha16(out, row []byte) {
	for ; len(row) >= 8 && len(out) >= 8; row, out = row[6:], out[8:] {
		binary.LittleEndian.PutUint64(out, binary.LittleEndian.Uint64(row)|0xffff<<48)
	}
	copy(out, row)
	out[6] = 0xff
	out[7] = 0xff
}
