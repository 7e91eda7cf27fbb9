package summary

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"

	"hone/internal/lists"
)

// npyHeader matches the header of a .npy file with a matrix of little-endian numbers of four or eight bytes.
var npyHeader = regexp.MustCompile(
	`\{'descr': '<([iuf])([48])', 'fortran_order': (True|False), 'shape': \((\d{1,4}), (\d{1,4})\), \} *\n`)

// ReadArray reads a confusion matrix that NumPy's save has written.
func (r *Reader) ReadArray(file []byte) (*Summary, error) {
	notMatrix := errors.New("it is no NumPy array with a square confusion matrix")
	header := npyHeader.FindSubmatch(lists.Head(file, 256))
	if header == nil {
		return nil, notMatrix
	}

	_, data, _ := bytes.Cut(file, header[0])
	size, _ := strconv.Atoi(string(header[2])) // only digits match
	classes, _ := strconv.Atoi(string(header[4]))
	if classes == 0 || len(data) != classes*classes*size {
		return nil, notMatrix
	}

	var cells []string
	for number := range slices.Chunk(data, size) {
		cells = append(cells, formatNumber(decodeNumber(number, string(header[1]) == "f")))
	}
	t := Table(slices.Collect(slices.Chunk(cells, classes)))
	if string(header[3]) == "True" {
		t = t.transposed()
	}

	m := r.findMatrix(t)
	if m == nil {
		return nil, notMatrix
	}
	return r.readMatrix(m)
}

func decodeNumber(data []byte, isFloat bool) float64 {
	switch {
	case isFloat && len(data) == 4:
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(data)))
	case isFloat:
		return math.Float64frombits(binary.LittleEndian.Uint64(data))
	case len(data) == 4:
		return float64(int32(binary.LittleEndian.Uint32(data)))
	}
	return float64(int64(binary.LittleEndian.Uint64(data)))
}
