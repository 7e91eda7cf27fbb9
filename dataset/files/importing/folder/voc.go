package folder

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/net/html/charset"

	"hone/internal/usertext"
)

// vocRoot matches the root element of a Pascal VOC file.
var vocRoot = regexp.MustCompile(`(?s)^(<\?.*?\?>|<!--.*?-->|\s)*<annotation[\s/>]`)

func readVOC(s *Search) (*Annotations, error) {
	return s.readPerImage("xml", vocRoot.MatchString, parseVOC)
}

// parseVOC reads the objects, but not their parts. As in the development kit, pixels count from 1, and a box includes
// both of its ends.
func parseVOC(text string) ([]byte, error) {
	var file struct {
		Width   string `xml:"size>width"`
		Height  string `xml:"size>height"`
		Objects []struct {
			Name   string `xml:"name"`
			Left   string `xml:"bndbox>xmin"`
			Top    string `xml:"bndbox>ymin"`
			Right  string `xml:"bndbox>xmax"`
			Bottom string `xml:"bndbox>ymax"`
		} `xml:"object"`
	}
	decoder := xml.NewDecoder(strings.NewReader(text))
	decoder.CharsetReader = decodeCharset
	if err := decoder.Decode(&file); err != nil {
		return nil, err
	}

	var boxes []box
	for i, object := range file.Objects {
		name := strings.TrimSpace(object.Name)
		corners, ok := parseNumbers([]string{object.Left, object.Top, object.Right, object.Bottom})
		if !ok || name == "" {
			return nil, fmt.Errorf("object %d needs a name, and a bndbox with xmin, ymin, xmax and ymax", i+1)
		}

		left := max(0, corners[0]-1)
		top := max(0, corners[1]-1)
		boxes = append(boxes, box{Category: name, Box: [4]float64{left, top, corners[2] - left, corners[3] - top}})
	}

	size, ok := parseNumbers([]string{file.Width, file.Height})
	if !ok {
		return labelOf(boxes, 0, 0)
	}
	return labelOf(boxes, size[0], size[1])
}

// decodeCharset converts the encoding that an XML file declares. ReadText has converted UTF-16 already.
func decodeCharset(name string, input io.Reader) (io.Reader, error) {
	if strings.HasPrefix(strings.ToLower(name), "utf") {
		return input, nil
	}
	return charset.NewReaderLabel(name, input)
}

// isLeftToXML reports whether an error of [ReadText] is for the parser of XML to judge, by the declared encoding.
func isLeftToXML(file string, err error) bool {
	return Type(file) == "xml" && errors.Is(err, usertext.ErrEncoding)
}

func parseNumbers(words []string) (numbers []float64, ok bool) {
	for _, word := range words {
		x, err := strconv.ParseFloat(strings.TrimSpace(word), 64)
		if err != nil {
			return nil, false
		}
		numbers = append(numbers, x)
	}
	return numbers, true
}
