package imagefile

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"slices"
	"sync"
)

// startOfImage is the marker that begins a JPEG file.
const startOfImage = "\xff\xd8"

// The second bytes of JPEG markers.
const (
	markerHuffman         = 0xc4
	markerFirstRestart    = 0xd0
	markerLastRestart     = 0xd7
	markerEnd             = 0xd9
	markerScan            = 0xda
	markerRestartInterval = 0xdd
	markerJFIF            = 0xe0 // the first application segment
	markerAdobe           = 0xee
	markerLastApp         = 0xef
	markerComment         = 0xfe
)

// StripJPEG returns a JPEG with the same pixels, but without metadata, such as a location or an orientation, and
// without what follows the image. It returns nil if the file does not have the usual structure.
func StripJPEG(file []byte) []byte {
	rest, ok := bytes.CutPrefix(file, []byte(startOfImage))
	out := []byte(startOfImage)

	// A segment is FF, a marker, and a 16-bit length that includes itself.
	for ok && len(rest) >= 2 && rest[0] == 0xff {
		marker := rest[1]
		if marker == markerEnd {
			return append(out, rest[:2]...)
		}
		if len(rest) < 4 || marker == 0xff || marker == 0 {
			return nil
		}

		end := 2 + int(binary.BigEndian.Uint16(rest[2:]))
		if end > len(rest) {
			return nil
		}
		if marker == markerScan {
			end += scanLength(rest[end:])
		}

		// The segments of JFIF and Adobe say how colours are encoded.
		isMetadata := marker > markerJFIF && marker <= markerLastApp && marker != markerAdobe
		if !isMetadata && marker != markerComment {
			out = append(out, rest[:end]...)
		}
		rest = rest[end:]
	}
	return nil
}

// scanLength returns the length of the entropy-coded data at the start of b. In it, FF precedes only 00 or a restart.
func scanLength(b []byte) int {
	for i := 0; i+1 < len(b); i++ {
		if next := b[i+1]; b[i] == 0xff && next != 0 && (next < markerFirstRestart || next > markerLastRestart) {
			return i
		}
	}
	return len(b)
}

// standardTables returns a segment with the Huffman tables of the specification's annex K.3. Package jpeg writes
// exactly those, in one segment, for every colour image.
var standardTables = sync.OnceValue(func() []byte {
	var file bytes.Buffer
	_ = jpeg.Encode(&file, image.NewRGBA(image.Rect(0, 0, 1, 1)), nil) // writing to memory does not fail

	rest := file.Bytes()[len(startOfImage):]
	for {
		end := 2 + int(binary.BigEndian.Uint16(rest[2:]))
		if rest[1] == markerHuffman {
			return rest[:end]
		}
		rest = rest[end:]
	}
})

// withStandardTables returns a copy of a JPEG that first defines the standard Huffman tables, which the frames of
// Motion JPEG imply. The file's own tables follow, and so replace them.
func withStandardTables(file []byte) []byte {
	return slices.Concat([]byte(startOfImage), standardTables(), file[len(startOfImage):])
}

// hasRestartsInSeveralScans reports whether a JPEG has a restart interval, and is progressive or has a scan for each
// component.
func hasRestartsInSeveralScans(file []byte) bool {
	if stripped := StripJPEG(file); stripped != nil { // a thumbnail has a scan of its own
		file = stripped
	}
	hasInterval := bytes.Contains(file, []byte{0xff, markerRestartInterval, 0, 4})
	return hasInterval && bytes.Count(file, []byte{0xff, markerScan}) > 1
}
