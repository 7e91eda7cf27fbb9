package camera

import (
	"bytes"
	"image"
	"regexp"
	"strconv"
)

// arrayHeader matches the header of a NumPy file (.npy) with numbers in row-major order, as numpy.save writes it. The
// groups are the first two dimensions.
var arrayHeader = regexp.MustCompile(
	`^\{'descr': '[<>|][biuf]\d+', 'fortran_order': False, 'shape': \((\d+), (\d+)(?:, \d+)?\), \} *\n`)

// splitArray splits a NumPy file into its header and its values. ok is false unless the array has a row of values for
// each pixel of an image of the given size.
func splitArray(file []byte, size image.Point) (header, values []byte, ok bool) {
	const magic = "\x93NUMPY\x01\x00"
	const textOffset = len(magic) + 2 // after the text's length
	if len(file) < textOffset || !bytes.HasPrefix(file, []byte(magic)) {
		return nil, nil, false
	}
	match := arrayHeader.FindSubmatch(file[textOffset:])
	if match == nil {
		return nil, nil, false
	}

	end := textOffset + len(match[0])
	hasSize := string(match[1]) == strconv.Itoa(size.Y) && string(match[2]) == strconv.Itoa(size.X)
	return file[:end], file[end:], hasSize && (len(file)-end)%(size.X*size.Y) == 0
}
