package imagefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"hone/dataset/media/imagefile/fastpng"
)

// Damage returns an error if a file ends early or is no image. It decodes no pixels, and for a complete PNG or JPEG
// it reads only the first and last bytes.
func Damage(content []byte) error {
	isWholePNG := fastpng.HasSignature(content) && bytes.HasSuffix(content, []byte("IEND\xae\x42\x60\x82"))
	isWholeJPEG := bytes.HasPrefix(content, []byte("\xff\xd8")) && bytes.HasSuffix(content, []byte("\xff\xd9"))
	if isWholePNG || isWholeJPEG {
		return nil
	}

	// Open fails for some variants of JPEG and BMP, so their lengths are checked whatever it returns.
	f, err := Open(content, math.MaxInt64)
	hasHeader := err == nil || errors.Is(err, ErrVariant)
	isBMP := hasHeader && bytes.HasPrefix(content, []byte("BM"))
	switch {
	case hasHeader && bytes.HasPrefix(content, []byte(startOfImage)) && lacksEndMarker(content):
		err = errTruncated
	case isBMP && int64(binary.LittleEndian.Uint32(content[2:])) > int64(len(content)):
		err = errTruncated
	case err != nil:
	case f.Format == "gif" && !bytes.HasSuffix(bytes.TrimRight(content, "\x00\r\n"), []byte("\x00;")):
		err = errTruncated
	default:
		err = f.Problem
	}

	if errors.Is(err, ErrVariant) {
		return nil
	}
	return err
}
