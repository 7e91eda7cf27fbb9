package erased

import (
	"bytes"
	"image/png"

	"hone/dataset/files/erased/internal/stablepng"
	"hone/dataset/media/imagefile"
)

// EarlierCopy returns a reduced or converted image in the bytes in which releases up to 0.8 stored it. Such a copy
// records no origin, so only these bytes find it in the lake, or match its fingerprint. Any other file is returned as it is.
func EarlierCopy(derived []byte) []byte {
	plain, _, isDerived := imagefile.CutOrigin(derived)
	if !isDerived {
		return derived
	}

	pixels, err := png.Decode(bytes.NewReader(plain))
	if err != nil {
		return plain // it is a JPEG, whose encoder has not changed
	}
	if encoded, err := stablepng.Encode(pixels); err == nil {
		return encoded
	}
	return plain
}
