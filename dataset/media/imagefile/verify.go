package imagefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/loop"
)

// ErrUnknownFormat means that a file does not begin like an image of any format that [Verify] knows.
var ErrUnknownFormat = errors.New("is not an image")

// signatures are the first bytes of the formats that [Decode] reads, apart from TIFF.
var signatures = []string{"\x89PNG", "\xff\xd8", "RIFF", "GIF8", "BM"}

// jpeg2000Signatures are those of the container and of the bare stream.
var jpeg2000Signatures = []string{"\x00\x00\x00\x0cjP  ", "\xff\x4f\xff\x51"}

// foreignSignatures are those of JPEG XL and OpenEXR, of which nothing more is checked.
var foreignSignatures = []string{"\x00\x00\x00\x0cJXL ", "\xff\x0a", "v/1\x01"}

// reservedZeros is a number of zeros at the end of a compressed file that no encoder writes.
const reservedZeros = 512

// otherExtensions are those of the formats without a decoder whose length [Verify] checks.
var otherExtensions = strings.Fields("heic heif avif jp2 j2k pbm pgm ppm pnm")

// CanVerify reports whether a file is named like an image that [Verify] checks.
func CanVerify(name string) bool {
	return HasExtension(name) || slices.Contains(otherExtensions, extensionOf(name))
}

// Verify returns an error if an image file is incomplete or corrupt. Unlike [Damage], it decodes the pixels. Of a
// format, a variant or a size that cannot be decoded, it checks only the length.
func Verify(content []byte) error {
	hasPrefix := func(signature string) bool { return bytes.HasPrefix(content, []byte(signature)) }
	isHEIF := len(content) >= 8 && string(content[4:8]) == "ftyp"
	switch {
	case isHEIF && hasReservedEnd(content), hasPrefix("RIFF") && hasReservedEnd(riffOf(content)):
		return errTruncated
	case isHEIF:
		return checkBoxes(content)
	case slices.ContainsFunc(jpeg2000Signatures, hasPrefix):
		if !bytes.Contains(content[len(content)/2:], []byte{0xff, markerEnd}) {
			return errTruncated
		}
		return nil
	case netpbmSignature.Match(content):
		return checkNetpbm(content)
	case slices.ContainsFunc(foreignSignatures, hasPrefix):
		return nil
	case isTIFF(content) && directory(content).endsEarly():
		return errTruncated
	case !isTIFF(content) && !slices.ContainsFunc(signatures, hasPrefix):
		return ErrUnknownFormat
	}

	err := checkDecodable(content)
	if err != nil && hasAllPixels(content) {
		return nil
	}
	return err
}

// checkDecodable is [Verify] for the formats that [Decode] reads.
func checkDecodable(content []byte) error {
	if err := Damage(content); err != nil {
		return err
	}
	file, err := Open(content, math.MaxInt64)
	if err == nil && int64(file.Width)*int64(file.Height) <= loop.MaxPixels {
		_, err = Glance(content, loop.MaxPixels)
	}
	if errors.Is(err, ErrVariant) {
		return nil
	}
	return err
}

// hasReservedEnd reports whether a file ends with space that a transfer has reserved, and not filled. That is the only
// sign of it in the formats that have no end marker.
func hasReservedEnd(content []byte) bool {
	zeros := len(content) - len(bytes.TrimRight(content, "\x00"))
	return zeros >= max(reservedZeros, len(content)/8) // a tool may pad a file, or blank its metadata
}

// riffOf returns a WebP file without what follows its declared length.
func riffOf(content []byte) []byte {
	const headerBytes = 8
	if len(content) < headerBytes {
		return content
	}
	return content[:min(int64(len(content)), headerBytes+int64(binary.LittleEndian.Uint32(content[4:])))]
}

// checkBoxes checks the length of a HEIF or AVIF file. That is a sequence of boxes, each of which starts with its size
// and its type. The pixels are in the box mdat, or else in a part idat of the box meta.
func checkBoxes(content []byte) error {
	const (
		headerBytes = 8
		untilEnd    = 0
		hasLongSize = 1
	)
	hasPixels := false
	for rest := content; len(rest) >= headerBytes; {
		size := uint64(binary.BigEndian.Uint32(rest))
		switch {
		case size == untilEnd:
			size = uint64(len(rest))
		case size == hasLongSize && len(rest) >= 2*headerBytes:
			size = binary.BigEndian.Uint64(rest[headerBytes:])
		}

		kind := string(rest[4:headerBytes])
		if size < headerBytes || size > uint64(len(rest)) {
			// Some phones append data of their own.
			hasPixels = hasPixels && kind != "mdat" && kind != "meta"
			break
		}
		hasPixels = hasPixels || kind == "mdat" || (kind == "meta" && bytes.Contains(rest[:size], []byte("idat")))
		rest = rest[size:]
	}

	if !hasPixels {
		return errTruncated
	}
	return nil
}

// netpbmNumber matches a number in a Netpbm header, after white space and comments.
const netpbmNumber = `(?:\s|#[^\r\n]*)+(\d{1,9})`

var (
	netpbmSignature = regexp.MustCompile(`^P[1-7fF]\s`)
	// netpbmHeader matches the header of a binary PGM or PPM file: its width, height and highest value.
	netpbmHeader = regexp.MustCompile(fmt.Sprintf(`^P[56]%[1]s%[1]s%[1]s\s`, netpbmNumber))
)

// checkNetpbm checks the length of a binary PGM or PPM file.
func checkNetpbm(content []byte) error {
	channels := map[byte]float64{'5': 1, '6': 3}[content[1]]
	if channels == 0 {
		return nil
	}
	header := netpbmHeader.FindSubmatch(content)
	if header == nil {
		return errTruncated
	}

	number := func(i int) float64 {
		value, _ := strconv.ParseFloat(string(header[i]), 64) // the pattern admits only digits
		return value
	}
	size := number(1) * number(2) * channels
	if number(3) > math.MaxUint8 {
		size *= 2
	}
	if float64(len(content)-len(header[0])) < size {
		return errTruncated
	}
	return nil
}
