package inspect

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/mewkiz/flac"

	"hone/internal/quality/fingerprint"
)

func openText(f *file) error {
	b, err := readAll(f.in)
	if err != nil {
		return err
	}
	if !utf8.Valid(b) || bytes.IndexByte(b, 0) >= 0 {
		return errors.New("it is not UTF-8: convert it, for example with iconv")
	}
	words, sum := int64(0), sha256.New()
	for word := range bytes.FieldsSeq(b) {
		words++
		sum.Write(word)
		sum.Write([]byte{' '})
	}
	if words == 0 {
		return errors.New("it has no words")
	}
	f.count("words", words)
	f.Fingerprint = &fingerprint.Fingerprint{Digest: fingerprint.Digest(sum.Sum(nil)), Distance: nearDistance}
	f.Fingerprint.Hash, f.Fingerprint.Near = fingerprint.HashText(string(b))
	return nil
}

func (f *file) sound(frames, rate, channels int64) error {
	if frames < 1 || rate < 1 {
		return errors.New("it has no sound")
	}
	f.measure("seconds", float64(frames)/float64(rate))
	f.count("sample_rate", rate)
	f.count("channels", channels)
	return nil
}

// openWAV reads the chunks of a RIFF file up to its samples.
func openWAV(f *file) error {
	in := bufio.NewReader(f.in)
	var riff [12]byte
	if _, err := io.ReadFull(in, riff[:]); err != nil || string(riff[:4]) != "RIFF" || string(riff[8:]) != "WAVE" {
		return errors.New("it lacks the format's signature")
	}
	var format struct {
		Encoding, Channels   uint16
		Rate, BytesPerSecond uint32
	}
	for at := int64(len(riff)); ; {
		var chunk struct {
			Name [4]byte
			Size uint32
		}
		if err := binary.Read(in, binary.LittleEndian, &chunk); err != nil {
			return errors.New("it has no samples")
		}
		at += 8
		size := int64(chunk.Size)
		if chunk.Size == 1<<32-1 { // written to a pipe
			size = f.size - at
		}
		if at+size > f.size {
			return errors.New("it is cut short")
		}
		content := io.LimitReader(in, size+size%2)
		switch string(chunk.Name[:]) {
		case "fmt ":
			if err := binary.Read(content, binary.LittleEndian, &format); err != nil {
				return err
			}
		case "data":
			return f.sound(int64(float64(size)*float64(format.Rate)/float64(max(1, format.BytesPerSecond))), int64(format.Rate), int64(format.Channels))
		}
		if _, err := io.Copy(io.Discard, content); err != nil {
			return err
		}
		at += size + size%2
	}
}

// openFLAC decodes every frame, which verifies its checksum.
func openFLAC(f *file) error {
	stream, err := flac.New(f.in)
	if err != nil {
		return err
	}
	for frames := int64(0); ; {
		frame, err := stream.ParseNext()
		switch {
		case err == nil:
			frames += int64(frame.BlockSize)
		case !errors.Is(err, io.EOF):
			return err
		case uint64(frames) < stream.Info.NSamples:
			return errors.New("it is cut short")
		default:
			return f.sound(frames, int64(stream.Info.SampleRate), int64(stream.Info.NChannels))
		}
	}
}

// openSafetensors checks that the header's tensors fill the file.
func openSafetensors(f *file) error {
	const maxHeader = 100_000_000 // the format's limit
	var length uint64
	if err := binary.Read(f.in, binary.LittleEndian, &length); err != nil || length > maxHeader {
		return errors.New("it has no header")
	}
	var tensors map[string]json.RawMessage
	if err := json.NewDecoder(io.LimitReader(f.in, int64(length))).Decode(&tensors); err != nil {
		return fmt.Errorf("its header: %w", err)
	}
	var parameters, end int64
	for name, text := range tensors {
		var t struct {
			Shape   []int64  `json:"shape"`
			Offsets [2]int64 `json:"data_offsets"`
		}
		if strings.HasPrefix(name, "__metadata__") {
			continue
		}
		if err := json.Unmarshal(text, &t); err != nil {
			return fmt.Errorf("tensor %.100q: %w", name, err)
		}
		n := int64(1)
		for _, side := range t.Shape {
			n *= side
		}
		parameters, end = parameters+n, max(end, t.Offsets[1])
	}
	if want := 8 + int64(length) + end; want != f.size {
		return fmt.Errorf("it has %d bytes, but its tensors need %d", f.size, want)
	}
	f.count("parameters", parameters)
	return nil
}
