package imagefile

import (
	"bytes"
	"errors"
	"image"
	"io"
	"slices"

	"golang.org/x/image/tiff"
)

// This file is a minimal reader of a TIFF file's first directory, the table of tags that describes its image. Package
// tiff decodes the pixels, but does not expose tags, and so cannot tell the orientation, or a damaged file from an
// unsupported variant. All offsets are untrusted, and reads outside the data yield 0.

// The tags of TIFF 6.0 that are read here.
const (
	tagWidth        = 256
	tagHeight       = 257
	tagCompression  = 259
	tagFillOrder    = 266
	tagOrientation  = 274
	tagSamples      = 277
	tagPlanar       = 284
	tagStripOffsets = 273
	tagStripSize    = 279
	tagTileOffsets  = 324
	tagTileSize     = 325
)

// isTIFF recognises the header: the byte order (II or MM), and then 42 ('*') for TIFF or 43 ('+') for BigTIFF.
func isTIFF(b []byte) bool {
	return len(b) >= 8 && slices.Contains([]string{"II*\x00", "MM\x00*", "II+\x00", "MM\x00+"}, string(b[:4]))
}

// directory is the first directory of a TIFF or BigTIFF file, or of EXIF data, which has the same layout.
type directory []byte

// field locates the values of a tag: count integers of size bytes each, starting at offset at. Its count is 0 if the
// tag is missing or holds no integers.
type field struct{ at, size, count uint64 }

// number reads an unsigned integer of size bytes. It is 0 if it lies outside the data.
func (d directory) number(at, size uint64) (n uint64) {
	if at > uint64(len(d)) || size > uint64(len(d))-at {
		return 0
	}

	for i, b := range d[at : at+size] {
		// Little-endian data starts with II.
		if d[0] == 'I' {
			n |= uint64(b) << (8 * i)
		} else {
			n = n<<8 | uint64(b)
		}
	}
	return n
}

// integerSizes has the sizes of the types BYTE, SHORT, LONG and LONG8.
var integerSizes = map[uint64]uint64{1: 1, 3: 2, 4: 4, 16: 8}

// sizes returns the size of an offset, and that of a directory's count of entries.
func (d directory) sizes() (wordSize, countSize uint64) {
	if d.number(2, 2) == '+' { // BigTIFF
		return 8, 8
	}
	return 4, 2
}

// typeSizes has the size of a value of each type of TIFF 6.0, by the type's number.
var typeSizes = map[uint64]uint64{1: 1, 2: 1, 3: 2, 4: 4, 5: 8, 6: 1, 7: 1, 8: 2, 9: 4, 10: 8, 11: 4, 12: 8}

// endsEarly reports whether the directory or one of its values extends beyond the data. Many programs write these last.
func (d directory) endsEarly() bool {
	wordSize, countSize := d.sizes()
	entrySize := 4 + 2*wordSize
	length := uint64(len(d))
	start := min(d.number(wordSize, wordSize), length)
	entries := min(d.number(start, countSize), length)
	if start+countSize+entries*entrySize > length {
		return true
	}

	for i := range entries {
		entry := start + countSize + i*entrySize
		size := typeSizes[d.number(entry+2, 2)] * min(d.number(entry+4, wordSize), length)
		if size > wordSize && min(d.number(entry+4+wordSize, wordSize), length)+size > length {
			return true
		}
	}
	return false
}

// find locates the values of a tag. They are in the directory entry if they fit in a word, and otherwise at an offset.
func (d directory) find(tag uint64) field {
	wordSize, countSize := d.sizes()

	// The header ends with the directory's offset. The directory is a count of entries, followed by the entries: a tag
	// (2 bytes), a type (2 bytes), the number of values (a word), and the values or their offset (a word).
	start := d.number(wordSize, wordSize)
	// An entry has at least 12 bytes, which bounds a false count.
	for i := range min(d.number(start, countSize), uint64(len(d))/12) {
		entry := start + countSize + i*(4+2*wordSize)
		if d.number(entry, 2) != tag {
			continue
		}

		f := field{
			at:    entry + 4 + wordSize,
			size:  integerSizes[d.number(entry+2, 2)],
			count: min(d.number(entry+4, wordSize), uint64(len(d))),
		}
		if f.size*f.count > wordSize {
			f.at = d.number(f.at, wordSize)
		}
		if f.size > 0 {
			return f
		}
	}

	return field{}
}

// value returns a tag's first value, or 0.
func (d directory) value(tag uint64) uint64 {
	f := d.find(tag)
	return d.number(f.at, f.size)
}

// complete reports whether there are strips or tiles, the blocks that hold the pixels, and all lie within the file.
func (d directory) complete() bool {
	offsets := d.find(tagStripOffsets)
	sizes := d.find(tagStripSize)
	if offsets.count == 0 {
		offsets = d.find(tagTileOffsets)
		sizes = d.find(tagTileSize)
	}

	inside := func(at, size uint64) bool { return at <= uint64(len(d)) && size <= uint64(len(d))-at }
	for i := range offsets.count {
		offset := d.number(offsets.at+i*offsets.size, offsets.size)
		size := d.number(sizes.at+i*sizes.size, sizes.size)
		if !inside(offset, size) {
			return false
		}
	}

	// The two lists must lie within the file too.
	return offsets.count > 0 && inside(offsets.at, offsets.size*offsets.count) &&
		inside(sizes.at, sizes.size*sizes.count)
}

// readTIFFHeader finds the size even of a variant that package tiff does not open. It returns an error only if there is
// no size. If the pixels are truncated or cannot be decoded, it records that in f.Problem.
func (f *File) readTIFFHeader(d directory) (image.Config, error) {
	config, err := tiff.DecodeConfig(bytes.NewReader(d))
	if err != nil {
		config = image.Config{Width: int(d.value(tagWidth)), Height: int(d.value(tagHeight))}
	}

	const fax3 = 3 // the two CCITT compressions, the only ones for which package tiff honours the bit order
	const fax4 = 4
	compression := d.value(tagCompression)
	separatePlanes := d.value(tagPlanar) == 2 && d.value(tagSamples) > 1
	reversedBits := d.value(tagFillOrder) == 2
	switch {
	case config.Width == 0:
		return config, errors.New("its TIFF directory is missing")
	case !d.complete(), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		f.Problem = errTruncated
	case d.number(2, 2) == '+':
		f.Problem = variantError(errors.New("a BigTIFF"))
	case err != nil:
		f.Problem = variantError(err)

	case separatePlanes, reversedBits && compression != fax3 && compression != fax4:
		// Package tiff ignores these tags, and would return wrong pixels.
		f.Problem = variantError(errors.New("a TIFF with separate colour planes or reversed bit order"))
	}

	f.Format = "tiff"
	return config, nil
}
