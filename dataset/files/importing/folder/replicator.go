package folder

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"regexp"
	"strconv"
	"strings"

	"hone/internal/lists"
)

// For frame N, the BasicWriter of Omniverse Replicator writes rgb_N.png, the boxes as a structured NumPy array in
// bounding_box_2d_tight_N.npy, and that frame's class names in bounding_box_2d_tight_labels_N.json. With several
// cameras, each kind of file has a folder of that name. Loose boxes include an object's hidden parts.

func readBasicWriter(s *Search) (*Annotations, error) {
	for _, annotator := range []string{"bounding_box_2d_tight", "bounding_box_2d_loose"} {
		name := regexp.MustCompile(annotator + `((?:_\d+)+)\.npy$`)
		arrays := lists.Filter(s.Paths, name.MatchString)
		if len(arrays) == 0 {
			continue
		}

		found := &Annotations{Files: map[string]bool{}}
		images := newMatcher(lists.Filter(s.Paths, func(file string) bool { return !isAuxiliary(Type(file)) })).byStem
		for _, array := range arrays {
			stem := withoutType(strings.ReplaceAll(array, annotator, "rgb"))
			if len(images[stem]) == 0 {
				return nil, fmt.Errorf("%s has no image %s.png: initialize the writer with rgb=True", array, stem)
			}

			names := name.ReplaceAllString(array, annotator+"_labels$1.json")
			label, err := readBasicWriterFrame(s.Files, array, names)
			if err != nil {
				return nil, err
			}
			found.Images = append(found.Images, Annotated{Image: images[stem][0], Label: label})
			found.Files[array] = true
			found.Files[names] = true
			found.Files[name.ReplaceAllString(array, annotator+"_prim_paths$1.json")] = true
		}
		return found, nil
	}
	return nil, nil
}

func readBasicWriterFrame(files fs.FS, array, namesFile string) ([]byte, error) {
	var names map[string]struct{ Class string }
	if err := readJSON(files, namesFile, &names); err != nil {
		return nil, err
	}
	content, err := fs.ReadFile(files, array)
	if err != nil {
		return nil, err
	}
	rows, err := readRecords(content, "semanticId", "x_min", "y_min", "x_max", "y_max")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", array, err)
	}

	var boxes []box
	for _, row := range rows {
		id := strconv.Itoa(int(row[0]))
		if names[id].Class == "" {
			return nil, fmt.Errorf("%s gives no class for the semantic ID %s", namesFile, id)
		}
		left, top, right, bottom := row[1], row[2], row[3]+1, row[4]+1 // the maxima are pixels of the object
		boxes = append(boxes, box{Category: names[id].Class, Box: [4]float64{left, top, right - left, bottom - top}})
	}
	return labelOf(boxes, 0, 0)
}

var (
	// npyHeader matches the header of a one-dimensional array: its type, and its length.
	npyHeader = regexp.MustCompile(`(?s)^\x{FFFD}NUMPY.*?\{'descr': (.*?), 'fortran_order': \w+, 'shape': \((\d+),\), \} *\n`)
	// npyField matches a field of a structured type: its name, its kind, and its size in bytes.
	npyField = regexp.MustCompile(`\('(\w*)', '[<|](\w)(\d+)'\)`)
)

// readRecords returns some fields of each record of a NumPy file. They must be numbers of four bytes.
func readRecords(content []byte, fields ...string) (rows [][]float64, _ error) {
	header := npyHeader.FindSubmatch(content)
	if header == nil {
		return nil, errors.New("it is not a NumPy file with a list of boxes")
	}
	length, err := strconv.Atoi(string(header[2]))
	if err != nil || length == 0 { // an empty array may have any type
		return nil, err
	}

	offsets := map[string]int{}
	kinds := map[string]string{}
	recordSize := 0
	for _, field := range npyField.FindAllStringSubmatch(string(header[1]), -1) {
		size, _ := strconv.Atoi(field[3]) // the pattern has only digits
		offsets[field[1]] = recordSize
		kinds[field[1]] = field[2] + field[3]
		recordSize += size
	}
	records := content[len(header[0]):]
	if recordSize <= 0 || len(records)%recordSize != 0 || len(records)/recordSize != length {
		return nil, errors.New("its size does not agree with its header")
	}

	for i := range length {
		var row []float64
		for _, field := range fields {
			kind := kinds[field]
			if kind != "i4" && kind != "u4" && kind != "f4" {
				return nil, fmt.Errorf("it has no field %s of four bytes", field)
			}

			bits := binary.LittleEndian.Uint32(records[i*recordSize+offsets[field]:])
			value := float64(int32(bits))
			if kind == "f4" {
				value = float64(math.Float32frombits(bits))
			}
			row = append(row, value)
		}
		rows = append(rows, row)
	}
	return rows, nil
}
