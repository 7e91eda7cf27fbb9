package imagefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"hone/media/quality/fastpng"
)

// Damage returns an error if a file ends early or is no image. It decodes no pixels, and for a complete PNG or JPEG
// it reads only the first and last bytes.
func Damage(content []byte) error {
	isWholePNG := fastpng.HasSignature(content) && bytes.HasSuffix(content, []byte("IEND\xae\x42\x60\x82"))
	isWholeJPEG := bytes.HasPrefix(content, []byte("\xff\xd8")) && bytes.HasSuffix(content, []byte("\xff\xd9"))
	if isWholePNG || isWholeJPEG {
		return nil
	}

	f, err := Open(content, math.MaxInt64)
	switch {
	case err != nil:
	case f.Format == "gif" && !bytes.HasSuffix(bytes.TrimRight(content, "\x00\r\n"), []byte("\x00;")):
		err = errTruncated
	case f.Format == "bmp" && int64(binary.LittleEndian.Uint32(content[2:])) > int64(len(content)):
		err = errTruncated
	default:
		err = f.Problem
	}

	if errors.Is(err, ErrVariant) {
		return nil
	}
	return err
}
