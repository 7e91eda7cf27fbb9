package imagefile

import (
	"bytes"
	"errors"
	"image/png"
	"slices"

	"hone/dataset/media/imagefile/fastpng"
	"hone/loop"
)

// This file recognises files that break a rule of their format, but have all their pixels, so that Pillow reads them.

// hasAllPixels reports whether a file is a PNG that only lacks its last chunk or has surplus rows, or a GIF that only
// lacks its trailer.
func hasAllPixels(content []byte) bool {
	if fastpng.HasSignature(content) {
		const lastChunk = "\x00\x00\x00\x00IEND\xae\x42\x60\x82"
		if _, err := Open(content, loop.MaxPixels); err != nil {
			return false
		}
		_, err := png.Decode(bytes.NewReader(slices.Concat(content, []byte(lastChunk))))
		return err == nil || errors.Is(err, png.FormatError("too much pixel data"))
	}

	if !bytes.HasPrefix(content, []byte("GIF8")) || !endsAfterBlock(content) {
		return false
	}
	_, err := Decode(content, loop.MaxPixels)
	return err == nil
}

// endsAfterBlock reports whether a GIF file ends exactly after one of its images or extensions.
func endsAfterBlock(gif []byte) bool {
	const (
		headerBytes, headerFlagsAt = 13, 10
		imageBytes, imageFlagsAt   = 10, 9
		extensionBytes             = 2
		codeSizeBytes              = 1
	)
	paletteBytes := func(flagsAt int) int {
		if flagsAt >= len(gif) || gif[flagsAt]&0x80 == 0 {
			return 0
		}
		return 3 << (1 + gif[flagsAt]&7)
	}

	at := headerBytes + paletteBytes(headerFlagsAt)
	for at < len(gif) {
		switch gif[at] {
		case ',':
			at += imageBytes + paletteBytes(at+imageFlagsAt) + codeSizeBytes
		case '!':
			at += extensionBytes
		default:
			return false
		}

		// The data follow in parts, each of which begins with its length. The last is empty.
		for at < len(gif) && gif[at] != 0 {
			at += 1 + int(gif[at])
		}
		at++
	}
	return at == len(gif)
}
