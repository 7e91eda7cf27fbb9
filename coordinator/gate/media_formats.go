package gate

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/mediareader"
	"hone/loop"
)

// This file has the checks of the gate media that need no Python: those of documents and sounds, and of the images
// whose length alone is known.

// readNatively returns the defects of such a file. A file of any other format has none.
func readNatively(m loop.Member) *mediareader.Reading {
	var err error
	switch strings.ToLower(path.Ext("." + m.Ext)) {
	case ".json":
		return readJSON(m.Bytes, false /* mayBeEmpty */)
	case ".jsonl":
		return readJSON(m.Bytes, true /* mayBeEmpty */)
	case ".wav":
		if len(m.Bytes) >= len("RIFF") && !wavSignature.Match(m.Bytes) {
			return unreadable(m, "it begins with neither RIFF nor RF64")
		}
		return readWAV(m.Bytes)
	case ".xml":
		err = mediafile.CheckXML(m.Bytes)
	case ".txt", ".csv", ".tsv":
		return readNumbers(m.Bytes)
	default:
		if imagefile.CanVerify(m.Ext) {
			err = imagefile.Verify(m.Bytes)
		}
		if err == nil && isFlatNetpbm(m.Bytes) {
			return &mediareader.Reading{Findings: []mediareader.Finding{{Kind: mediareader.Blank, Text: "is blank"}}}
		}
	}

	if err != nil {
		return &mediareader.Reading{Problem: err.Error()}
	}
	return &mediareader.Reading{}
}

var (
	foundNaN      = mediareader.Finding{Kind: mediareader.NaN, Text: "has NaN values"}
	foundInfinite = mediareader.Finding{Kind: mediareader.Infinite, Text: "has infinite values"}
)

// readNumbers finds values that are not finite in the lines that have only numbers, such as YOLO's labels. In any other
// line, nan may be a word.
func readNumbers(content []byte) *mediareader.Reading {
	isSeparator := func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }
	isText := func(field string) bool {
		_, err := strconv.ParseFloat(field, 64)
		return err != nil
	}

	for line := range strings.Lines(strings.ToLower(string(content))) {
		hasNaN := strings.Contains(line, "nan")
		if !hasNaN && !strings.Contains(line, "inf") {
			continue
		}
		fields := strings.FieldsFunc(strings.ReplaceAll(line, "-nan", "nan"), isSeparator) // C prints a sign
		switch {
		case len(fields) < 2 || slices.ContainsFunc(fields, isText):
		case hasNaN:
			return &mediareader.Reading{Findings: []mediareader.Finding{foundNaN}}
		default:
			return &mediareader.Reading{Findings: []mediareader.Finding{foundInfinite}}
		}
	}
	return &mediareader.Reading{}
}

// netpbmHeader matches the header of a binary PGM or PPM file.
var netpbmHeader = regexp.MustCompile(`^P[56](?:(?:\s|#.*\n)+\d+){3}\s`)

// isFlatNetpbm reports whether a file is such an image, and repeats its first pixels throughout.
func isFlatNetpbm(content []byte) bool {
	const period = 6 // a multiple of the bytes of every kind of pixel
	header := netpbmHeader.Find(content)
	pixels := content[len(header):]
	return header != nil && len(pixels) > period && bytes.Equal(pixels[period:], pixels[:len(pixels)-period])
}

// stringOrNonFinite matches a JSON string, or a word that Python writes for a number that JSON lacks.
var stringOrNonFinite = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|Infinity`)

// readJSON checks a series of JSON values.
func readJSON(content []byte, mayBeEmpty bool) *mediareader.Reading {
	content = bytes.TrimSpace(bytes.TrimPrefix(content, []byte("\ufeff")))
	if len(content) == 0 && !mayBeEmpty {
		return &mediareader.Reading{Problem: "is empty"}
	}
	if isJSONSeries(content) {
		return &mediareader.Reading{}
	}

	finding := foundInfinite
	finite := stringOrNonFinite.ReplaceAllFunc(content, func(token []byte) []byte {
		switch token[0] {
		case '"':
			return token
		case 'N':
			finding = foundNaN
		}
		return []byte("0")
	})
	if !isJSONSeries(finite) {
		return &mediareader.Reading{Problem: "is cut short, or is not JSON"}
	}
	return &mediareader.Reading{Findings: []mediareader.Finding{finding}}
}

func isJSONSeries(content []byte) bool {
	if json.Valid(content) { // the usual case allocates nothing
		return true
	}

	decoder := json.NewDecoder(bytes.NewReader(content))
	var value json.RawMessage
	var err error
	for err == nil {
		err = decoder.Decode(&value)
	}
	return errors.Is(err, io.EOF)
}

var wavSignature = regexp.MustCompile(`^(RIFF|RF64|BW64)`)

// readWAV checks a sound. After a header of 12 bytes, the file has chunks, each of which begins with its name and its
// length.
func readWAV(content []byte) *mediareader.Reading {
	const (
		fileHeaderBytes  = 12
		chunkHeaderBytes = 8
		// A program that writes to a pipe declares at least this length.
		unknownLength = 1<<31 - 1<<16
	)
	damaged := &mediareader.Reading{Problem: "is cut short or damaged"}
	if len(content) < fileHeaderBytes {
		return damaged
	}

	var format []byte
	for rest := content[fileHeaderBytes:]; len(rest) >= chunkHeaderBytes; {
		name := string(rest[:4])
		length := int(binary.LittleEndian.Uint32(rest[4:]))
		rest = rest[chunkHeaderBytes:]
		if name == "data" && length >= unknownLength {
			length = len(rest)
		}

		switch {
		case length > len(rest):
			return damaged
		case name == "ds64" && length >= 8 && binary.LittleEndian.Uint64(rest) > uint64(len(content)): // RF64's length
			return damaged
		case name == "fmt ":
			format = rest[:length]
		case name == "data":
			return &mediareader.Reading{Findings: findingsOfSound(format, rest[:length])}
		}
		rest = rest[min(len(rest), length+length%2):] // chunks begin at even offsets
	}
	return damaged
}

// findingsOfSound finds silence, and 32-bit values that are not finite. format is the chunk "fmt ".
func findingsOfSound(format, data []byte) (findings []mediareader.Finding) {
	const (
		formatBytes = 16
		floatCoding = 3
		// An extensible format has its real coding at this offset.
		extensibleCodingAt = 24
	)
	if len(format) < formatBytes {
		return nil
	}

	frameBytes := int(binary.LittleEndian.Uint16(format[12:]))
	if len(data) <= frameBytes || bytes.Equal(data[frameBytes:], data[:len(data)-frameBytes]) {
		findings = append(findings, mediareader.Finding{Kind: mediareader.Blank, Text: "is silent"})
	}

	coding := binary.LittleEndian.Uint16(format)
	if len(format) >= extensibleCodingAt+2 && coding == math.MaxUint16-1 {
		coding = binary.LittleEndian.Uint16(format[extensibleCodingAt:])
	}
	isFloat32 := coding == floatCoding && binary.LittleEndian.Uint16(format[14:]) == 32
	for ; isFloat32 && len(data) >= 4; data = data[4:] {
		value := float64(math.Float32frombits(binary.LittleEndian.Uint32(data)))
		if math.IsNaN(value) {
			return append(findings, foundNaN)
		} else if math.IsInf(value, 0) {
			return append(findings, foundInfinite)
		}
	}
	return findings
}
