package inspect

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"hone/dataset/media/quality/fingerprint"
)

// openText checks that a file is UTF-8 text, counts its words and fingerprints them. The digest ignores spacing.
func openText(f *file) error {
	b, err := readAll(f.in)
	if err != nil {
		return err
	}
	if !utf8.Valid(b) || bytes.IndexByte(b, 0) >= 0 {
		return errors.New("it is not UTF-8: convert it, for example with iconv")
	}

	words := int64(0)
	sum := sha256.New()
	for word := range bytes.FieldsSeq(b) {
		words++
		sum.Write(word)
		sum.Write([]byte{' '})
	}

	if words == 0 {
		return errors.New("it has no words")
	}
	f.setInt("words", words)
	f.Fingerprint = &fingerprint.Fingerprint{Digest: fingerprint.Digest(sum.Sum(nil)), Distance: nearDistance}
	f.Fingerprint.Hash, f.Fingerprint.Near = fingerprint.HashText(string(b))
	return nil
}

// openSafetensors checks that the header's tensors fill the file, and counts their parameters. The file consists of the
// header's length in 8 bytes, the header, which is a JSON object of tensors by name, and the tensors' data.
func openSafetensors(f *file) error {
	const maxHeader = 100_000_000 // the format's limit
	var headerLength uint64
	if err := binary.Read(f.in, binary.LittleEndian, &headerLength); err != nil || headerLength > maxHeader {
		return errors.New("it has no header")
	}

	var tensors map[string]json.RawMessage
	if err := json.NewDecoder(io.LimitReader(f.in, int64(headerLength))).Decode(&tensors); err != nil {
		return fmt.Errorf("its header: %w", err)
	}

	var parameters, dataEnd int64
	for name, text := range tensors {
		var tensor struct {
			Shape   []int64  `json:"shape"`
			Offsets [2]int64 `json:"data_offsets"`
		}
		if strings.HasPrefix(name, "__metadata__") {
			continue
		}
		if err := json.Unmarshal(text, &tensor); err != nil {
			return fmt.Errorf("tensor %.100q: %w", name, err)
		}

		elements := int64(1)
		for _, side := range tensor.Shape {
			elements *= side
		}
		parameters += elements
		dataEnd = max(dataEnd, tensor.Offsets[1])
	}

	if want := 8 + int64(headerLength) + dataEnd; want != f.size {
		return fmt.Errorf("it has %d bytes, but its tensors need %d", f.size, want)
	}
	f.setInt("parameters", parameters)
	return nil
}
