package imagefile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/draw"

	"hone/dataset/media/imagefile/fastpng"
)

// exifRange finds the EXIF data, which has the layout of a TIFF file, in a JPEG, PNG, WebP or TIFF. The range is empty
// if there is none.
func exifRange(file []byte) (from, to int) {
	switch {
	case bytes.HasPrefix(file, []byte("\xff\xd8")):
		// JPEG: a segment is FF, a marker and a 2-byte length. EXIF is in APP1 (E1), before the first scan (DA).
		for at := 2; at+4 <= len(file) && file[at] == 0xff && file[at+1] != 0xda; {
			end := at + 2 + int(binary.BigEndian.Uint16(file[at+2:]))
			isAPP1 := file[at+1] == 0xe1 && end <= len(file)
			// The segment's 4-byte header is followed by a 6-byte identifier, and then by the EXIF data.
			if isAPP1 && end >= at+10 && string(file[at+4:at+10]) == "Exif\x00\x00" {
				return at + 10, end
			}
			at = end
		}
	case fastpng.HasSignature(file):
		// PNG: a chunk is a 4-byte length, a 4-byte type, the data and a 4-byte checksum.
		for at := 8; at+12 <= len(file); {
			end := at + 8 + int(binary.BigEndian.Uint32(file[at:]))
			if string(file[at+4:at+8]) == "eXIf" && end+4 <= len(file) {
				return at + 8, end
			}
			at = end + 4
		}
	case bytes.HasPrefix(file, []byte("RIFF")):
		// WebP: a chunk is a 4-byte type, a 4-byte length and the data, padded to an even length.
		for at := 12; at+8 <= len(file); {
			end := at + 8 + int(binary.LittleEndian.Uint32(file[at+4:]))
			if string(file[at:at+4]) == "EXIF" && end <= len(file) {
				// The data may start with the identifier that JPEG uses.
				return end - len(bytes.TrimPrefix(file[at+8:end], []byte("Exif\x00\x00"))), end
			}
			at = end + end%2
		}
	case isTIFF(file):
		return 0, len(file)
	}

	return 0, 0
}

// Orientation is the EXIF orientation of an image file, 1 to 8; 1 if it has none.
func Orientation(file []byte) int {
	from, to := exifRange(file)
	if value := directory(file[from:to]).value(tagOrientation); value >= 1 && value <= 8 {
		return int(value)
	}
	return 1
}

// WithoutOrientation copies an image file with its orientation set to 1. The pixels stay as they are.
func WithoutOrientation(file []byte) []byte {
	file = bytes.Clone(file)
	if Orientation(file) == 1 {
		return file
	}

	// Overwrite the tag's value in place.
	from, to := exifRange(file)
	field := directory(file[from:to]).find(tagOrientation)
	value := file[from:to][field.at:][:field.size]
	value[bytes.IndexByte(value, byte(Orientation(file)))] = 1 // the other bytes are 0, in either byte order

	// A PNG chunk ends with a checksum of its type and data.
	if fastpng.HasSignature(file) {
		binary.BigEndian.PutUint32(file[to:], crc32.ChecksumIEEE(file[from-4:to]))
	}
	return file
}

// Upright applies a file's EXIF orientation to its image, which may have been scaled. It keeps the bit depth.
func Upright(in image.Image, file []byte) image.Image {
	orientation := Orientation(file)
	if orientation == 1 {
		return in
	}

	bounds := in.Bounds()
	pixels := in.(image.RGBA64Image)
	width := bounds.Dx()
	height := bounds.Dy()
	transposed := orientation >= 5
	if transposed {
		width, height = height, width
	}

	var out draw.RGBA64Image
	r := image.Rect(0, 0, width, height)
	switch in.(type) {
	case *image.Gray16:
		out = image.NewGray16(r)
	case *image.RGBA64, *image.NRGBA64:
		out = image.NewRGBA64(r)
	default:
		out = image.NewRGBA(r)
	}

	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			// Each orientation is a combination of transposing, mirroring left to right, and mirroring top to bottom.
			to := image.Pt(x, y)
			if transposed {
				to = image.Pt(y, x)
			}
			if orientation == 2 || orientation == 3 || orientation == 6 || orientation == 7 {
				to.X = width - 1 - to.X
			}
			if orientation == 3 || orientation == 4 || orientation == 7 || orientation == 8 {
				to.Y = height - 1 - to.Y
			}
			out.SetRGBA64(to.X, to.Y, pixels.RGBA64At(bounds.Min.X+x, bounds.Min.Y+y))
		}
	}

	return out
}
