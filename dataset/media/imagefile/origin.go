package imagefile

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"hone/dataset/media/imagefile/pngwrite"
	"hone/loop"
)

// A reduced or converted copy of an image records the digest of its original, in a comment that directly follows the
// file's header. An erasure finds the copies by that digest, whichever encoder has made them (C35).

const (
	// originKeyword begins the comment. The digest follows in hexadecimal.
	originKeyword = "hone-original-sha256\x00"
	originLength  = len(originKeyword) + 2*sha256.Size
	// pngHeaderLength covers the signature and the chunk IHDR.
	pngHeaderLength = 33
)

// Origin returns the digest of the file from which Hone has derived an image or, if it has not, that of the image itself.
func Origin(file []byte) loop.Digest {
	if _, origin, isDerived := CutOrigin(file); isDerived {
		return origin
	}
	return sha256.Sum256(file)
}

// DerivedFrom returns a PNG or JPEG file with the origin of another file. The file must have no origin yet.
func DerivedFrom(original, file []byte) []byte {
	if bytes.Equal(original, file) {
		return file
	}
	at, comment := originComment(file, Origin(original))
	return slices.Concat(file[:at], comment, file[at:])
}

// CutOrigin is the inverse of [DerivedFrom]. It returns any other file as it is.
func CutOrigin(file []byte) (rest []byte, origin loop.Digest, isDerived bool) {
	const searchedBytes = 256
	head := file[:min(len(file), searchedBytes)]
	_, digits, _ := bytes.Cut(head, []byte(originKeyword))
	if len(digits) < 2*sha256.Size {
		return file, loop.Digest{}, false
	}
	_, _ = hex.Decode(origin[:], digits[:2*sha256.Size]) // other characters fail the comparison below

	at, comment := originComment(file, origin)
	if !bytes.HasPrefix(file[at:], comment) {
		return file, loop.Digest{}, false
	}
	return slices.Concat(file[:at], file[at+len(comment):]), origin, true
}

// originComment returns the comment in a file's format, and its position.
func originComment(file []byte, origin loop.Digest) (at int, comment []byte) {
	text := hex.AppendEncode([]byte(originKeyword), origin[:])
	if !bytes.HasPrefix(file, []byte(startOfImage)) {
		return pngHeaderLength, pngwrite.AppendChunk(nil, "tEXt", text)
	}

	// JFIF requires its own segment first. It has no thumbnail in almost any file, and then this length.
	const jfifHeader, jfifLength = "\xff\xe0\x00\x10", 18
	at = len(startOfImage)
	if bytes.HasPrefix(file[at:], []byte(jfifHeader)) {
		at += jfifLength
	}
	return at, append([]byte{0xff, markerComment, 0, byte(2 + originLength)}, text...)
}
