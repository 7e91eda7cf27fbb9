package gate

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"strings"

	"hone/loop"
)

// Gate is a quality check on single samples. It must be safe for concurrent use, must not modify the sample, and must
// be deterministic, because a delivery may be judged twice.
type Gate interface {
	// Name is the name by which campaigns refer to the gate.
	Name() string
	// Judge reports whether the sample may count and, if not, gives a human-readable reason. Scores must be finite and
	// uniquely named; they are stored as "gate.score" whatever the verdict. An error means that the gate could not
	// decide: the sample is neither accepted nor rejected, and is judged again later.
	Judge(ctx context.Context, s *Sample) (ok bool, reason string, scores []loop.Score, err error)
}

// builtInVersion is the version of the built-in gates. Raise it when one of them would give
// another verdict on the same sample.
const builtInVersion = "1"

// versionsOf lists gates as NAME@VERSION. A gate declares its version with a method Version() string; a custom gate
// without that method is listed by name only.
func versionsOf(gates []Gate) string {
	names := make([]string, len(gates))
	for i, g := range gates {
		switch names[i] = g.Name(); g := g.(type) {
		case Format, Blank, Labels:
			names[i] += "@" + builtInVersion
		case interface{ Version() string }:
			names[i] += "@" + g.Version()
		}
	}
	return strings.Join(names, ",")
}

// BuiltIn returns the gates that every stage has.
func BuiltIn() []Gate { return []Gate{Format{}, Blank{}, Labels{}} }

// Sample is one sample as gates see it. Its bytes have been hashed and its scenario derived from its name. Members are
// sorted by extension.
type Sample struct {
	Space    *loop.Space
	Name     loop.Name
	Scenario loop.Scenario
	Members  []loop.Member
	Digest   loop.Digest

	// main caches the decoded image.png. It needs no lock, because a sample's gates run sequentially. Other images are
	// not cached: a sample may have 64.
	main *decodedImage
}

type decodedImage struct {
	image image.Image
	err   error
}

// Member returns the bytes of the member with that extension.
func (s *Sample) Member(ext string) ([]byte, bool) {
	for _, m := range s.Members {
		if m.Ext == ext {
			return m.Bytes, true
		}
	}
	return nil, false
}

// Picture decodes a PNG member. The error is worded as a rejection reason: the member is missing, is not a PNG, or has
// more than loop.MaxPixels.
func (s *Sample) Picture(ext string) (image.Image, error) {
	if ext != imageMember {
		return s.decode(ext)
	}
	if s.main == nil {
		s.main = new(decodedImage)
		s.main.image, s.main.err = s.decode(ext)
	}
	return s.main.image, s.main.err
}

// decodedBytes is the maximum size of a decoded pixel: four 16-bit channels.
const decodedBytes = 8

// weight returns the peak memory of the sample's decoded images while it is judged: image.png plus one other.
func (s *Sample) weight() int64 {
	var main, other int64
	for _, m := range s.Members {
		config, err := png.DecodeConfig(bytes.NewReader(m.Bytes))
		if err != nil {
			continue // not an image, or never decoded
		}
		size := decodedBytes * min(int64(config.Width)*int64(config.Height), loop.MaxPixels)
		if m.Ext == imageMember {
			main = size
		} else {
			other = max(other, size)
		}
	}
	return main + other
}

func (s *Sample) decode(ext string) (image.Image, error) {
	b, ok := s.Member(ext)
	if !ok {
		return nil, fmt.Errorf("there is no %s", ext)
	}
	// Check the header first, to bound the memory for decoding.
	config, err := png.DecodeConfig(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%s is not a PNG: %s", ext, phrase(err))
	}
	if pixels := int64(config.Width) * int64(config.Height); pixels > loop.MaxPixels {
		return nil, fmt.Errorf("%s has %d x %d pixels; at most %d in all are allowed", ext, config.Width, config.Height, loop.MaxPixels)
	}
	decoded, err := png.Decode(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%s is not a PNG: %s", ext, phrase(err))
	}
	return decoded, nil
}

// phrase strips the package prefix from a decoder's error.
func phrase(err error) string {
	return strings.TrimPrefix(strings.TrimPrefix(err.Error(), "png: "), "invalid format: ")
}
