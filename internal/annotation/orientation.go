package annotation

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
)

const pngMagic = "\x89PNG\r\n\x1a\n"

// exifRange finds the EXIF data, which has the layout of a TIFF file, in a JPEG, PNG, WebP or TIFF.
func exifRange(file []byte) (from, to int) {
	switch {
	case bytes.HasPrefix(file, []byte("\xff\xd8")):
		for at := 2; at+4 <= len(file) && file[at] == 0xff && file[at+1] != 0xda; {
			end := at + 2 + int(binary.BigEndian.Uint16(file[at+2:]))
			if file[at+1] == 0xe1 && end <= len(file) && end >= at+10 && string(file[at+4:at+10]) == "Exif\x00\x00" {
				return at + 10, end
			}
			at = end
		}
	case bytes.HasPrefix(file, []byte(pngMagic)):
		for at := len(pngMagic); at+12 <= len(file); {
			end := at + 8 + int(binary.BigEndian.Uint32(file[at:]))
			if string(file[at+4:at+8]) == "eXIf" && end+4 <= len(file) {
				return at + 8, end
			}
			at = end + 4
		}
	case bytes.HasPrefix(file, []byte("RIFF")):
		for at := 12; at+8 <= len(file); {
			end := at + 8 + int(binary.LittleEndian.Uint32(file[at+4:]))
			if string(file[at:at+4]) == "EXIF" && end <= len(file) {
				return end - len(bytes.TrimPrefix(file[at+8:end], []byte("Exif\x00\x00"))), end
			}
			at = end + end%2
		}
	case bytes.HasPrefix(file, []byte("II*\x00")), bytes.HasPrefix(file, []byte("MM\x00*")):
		return 0, len(file)
	}
	return 0, 0
}

// orientationAt returns the file offset and byte order of the EXIF orientation value. The offset is 0 if there is none.
func orientationAt(file []byte) (int, binary.ByteOrder) {
	const tag, entrySize = 0x112, 12
	from, to := exifRange(file)
	exif := file[from:to]
	if len(exif) < 8 {
		return 0, nil
	}
	var order binary.ByteOrder = binary.BigEndian
	if exif[0] == 'I' {
		order = binary.LittleEndian
	}
	at := int(order.Uint32(exif[4:]))
	if at+2 > len(exif) {
		return 0, nil
	}
	for n, entry := order.Uint16(exif[at:]), at+2; n > 0 && entry+entrySize <= len(exif); n, entry = n-1, entry+entrySize {
		if order.Uint16(exif[entry:]) == tag {
			return from + entry + 8, order
		}
	}
	return 0, nil
}

// Orientation is the EXIF orientation of an image file, 1 to 8; 1 if it has none.
func Orientation(file []byte) int {
	if at, order := orientationAt(file); at > 0 {
		if value := int(order.Uint16(file[at:])); value >= 1 && value <= 8 {
			return value
		}
	}
	return 1
}

// withoutOrientation copies an image file with its orientation set to 1. The pixels stay as they are.
func withoutOrientation(file []byte) []byte {
	file = bytes.Clone(file)
	if at, order := orientationAt(file); at > 0 {
		order.PutUint16(file[at:], 1)
		if from, to := exifRange(file); bytes.HasPrefix(file, []byte(pngMagic)) {
			binary.BigEndian.PutUint32(file[to:], crc32.ChecksumIEEE(file[from-4:to]))
		}
	}
	return file
}

// Upright applies an EXIF orientation to a decoded image.
func Upright(in image.Image, orientation int) image.Image {
	if orientation <= 1 {
		return in
	}
	bounds := in.Bounds()
	width, height := bounds.Dx(), bounds.Dy()
	if orientation >= 5 {
		width, height = height, width
	}
	out := image.NewRGBA(image.Rect(0, 0, width, height))
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			to := image.Pt(x, y)
			if orientation >= 5 {
				to = image.Pt(y, x)
			}
			if orientation == 2 || orientation == 3 || orientation == 6 || orientation == 7 {
				to.X = width - 1 - to.X
			}
			if orientation == 3 || orientation == 4 || orientation == 7 || orientation == 8 {
				to.Y = height - 1 - to.Y
			}
			out.Set(to.X, to.Y, in.At(bounds.Min.X+x, bounds.Min.Y+y))
		}
	}
	return out
}
