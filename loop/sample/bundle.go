package sample

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// A staged or packed sample is a sequence of USTAR entries: one per member, named KEY.EXT, sorted by EXT,
// with canonical headers. Each sample has exactly one encoding, so bundles and packs of equal samples are
// byte-identical. Any tar reader can unpack them.

// Member is one file of a sample, as named by the generator.
type Member struct {
	// Ext is the rest of the file's name after the key, e.g. "image.png": words of
	// lower-case letters, digits, '_' and '-', joined by single dots, at most MaxExt
	// bytes.
	Ext   string
	Bytes []byte
}

// Limits of a sample.
const (
	MaxMembers = 64
	MaxExt     = 32
	// maxKey leaves room for a dot and the longest extension in the 100 bytes of a USTAR
	// name.
	maxKey = 64
)

const tarBlock = 512

// AppendSample appends the sample's tar entries to dst and returns the extended slice and the sample's
// digest. The order of members does not matter. If ReadSample would reject the sample, AppendSample returns
// an error and dst unchanged.
func AppendSample(dst []byte, key string, members []Member) ([]byte, Digest, error) {
	dst, sorted, err := appendEntries(dst, key, members)
	if err != nil {
		return dst, Digest{}, err
	}
	return dst, digestSorted(sorted), nil
}

// AppendEntries is [AppendSample] for a caller that does not need the digest.
func AppendEntries(dst []byte, key string, members []Member) ([]byte, error) {
	dst, _, err := appendEntries(dst, key, members)
	return dst, err
}

// appendEntries appends a sample's tar entries, and also returns its members in their order.
func appendEntries(dst []byte, key string, members []Member) (_ []byte, sorted []Member, err error) {
	if !validKey(key) {
		return dst, nil, invalid.Errorf("key", "%q is not a sample's key", key).
			WithRemedy("1 to %d letters, digits, '_' or '-'", maxKey)
	}

	sorted, err = sortMembers(members)
	if err != nil {
		return dst, nil, err
	}
	size := StoredSize(sorted)
	if size > MaxSampleBytes {
		return dst, nil, invalid.Errorf("members", "the sample has %d bytes; at most %d are allowed",
			size, MaxSampleBytes)
	}

	dst = slices.Grow(dst, size)
	for _, m := range sorted {
		dst = appendHeader(dst, key+"."+m.Ext, len(m.Bytes))
		dst = append(dst, m.Bytes...)
		dst = append(dst, zeroBlock[:padded(len(m.Bytes))-len(m.Bytes)]...)
	}
	return dst, sorted, nil
}

// StoredSize returns the size of a sample's tar entries, which [MaxSampleBytes] limits.
func StoredSize(members []Member) int {
	return lists.SumOf(members, func(m Member) int { return tarBlock + padded(len(m.Bytes)) })
}

// TooLarge begins the error of a sample above [MaxSampleBytes]. The leader finds it in a worker's report of a failure.
const TooLarge = "a sample is too large:"

// TooLargeError returns the error of a sample that has at least size bytes, which is more than [MaxSampleBytes].
func TooLargeError(size int64) error {
	tenthsOfMiB := (size*10 + 1<<20 - 1) >> 20 // rounded up, so that it differs from the limit
	return fmt.Errorf("%s it has %.1f MiB or more, and the limit is %d MiB",
		TooLarge, float64(tenthsOfMiB)/10, MaxSampleBytes>>20)
}

// IsTooLarge reports whether an error is, or quotes, a [TooLargeError].
func IsTooLarge(err error) bool { return strings.Contains(err.Error(), TooLarge) }

// FirstEntry returns the sample's key and the size of the tar entry that begins with a header block. It accepts only
// the headers that AppendSample writes.
func FirstEntry(header []byte) (key string, size int, err error) {
	name, contentSize, problem := readHeader(header, 0)
	if problem != nil {
		return "", 0, problem
	}
	key, _, _ = strings.Cut(name, ".")
	return key, tarBlock + padded(contentSize), nil
}

// AppendEnd appends the two zero blocks that end a tar.
func AppendEnd(dst []byte) []byte {
	dst = append(dst, zeroBlock[:]...)
	return append(dst, zeroBlock[:]...)
}

// SampleDigest returns the digest of a sample's content: SHA-256 over the tag hone/sample/1 and, for each
// member by ascending extension, the lengths (8 bytes, big-endian) and bytes of its extension and content. It
// does not depend on the key or on the order of members. It validates the members as AppendSample does.
func SampleDigest(members []Member) (Digest, error) {
	sorted, err := sortMembers(members)
	if err != nil {
		return Digest{}, err
	}
	return digestSorted(sorted), nil
}

// ReadSample parses the entries of exactly one sample and computes its digest. It accepts only the output of
// AppendSample: no link, directory or extended header, no path in a name, no second key, no byte before,
// between or after the entries, no end-of-archive blocks. Input longer than limit is rejected unread. The
// members alias b and are sorted by extension.
func ReadSample(b []byte, limit int) (key string, members []Member, digest Digest, err error) {
	fail := func(err *invalid.Error) (string, []Member, Digest, error) { return "", nil, Digest{}, err }
	if len(b) == 0 {
		return fail(invalid.Errorf("sample", "no bytes"))
	}
	if len(b) > min(limit, MaxSampleBytes) {
		return fail(invalid.TooMany("sample", len(b), "bytes", min(limit, MaxSampleBytes)))
	}

	for offset := 0; offset < len(b); {
		if len(members) == MaxMembers {
			return fail(invalid.Errorf("sample", "more than %d members", MaxMembers))
		}

		name, size, err := readHeader(b, offset)
		if err != nil {
			return fail(err)
		}
		memberKey, ext, _ := strings.Cut(name, ".")
		if !validKey(memberKey) || !validExt(ext) {
			return fail(invalid.Errorf("sample", "%q is not KEY.EXT", name).
				WithRemedy("a key, a dot, and an extension of lower-case words"))
		}

		// All members must have the same key, and ascending extensions.
		if len(members) == 0 {
			key = memberKey
		} else if memberKey != key {
			return fail(invalid.Errorf("sample", "members of two samples: %q and %q", key, memberKey))
		} else if last := members[len(members)-1].Ext; ext <= last {
			return fail(invalid.Errorf("sample", "member %q comes after %q", ext, last).
				WithRemedy("members must be unique and sorted by extension"))
		}

		// The content follows the header, padded with zeros to whole blocks.
		offset += tarBlock
		if padded(size) > len(b)-offset {
			return fail(invalid.Errorf("sample", "member %q is truncated: it has %d bytes, %d are left",
				ext, size, len(b)-offset))
		}

		content := b[offset : offset+size : offset+size]
		padding := b[offset+size : offset+padded(size)]
		if !isZero(padding) {
			return fail(invalid.Errorf("sample", "member %q is not padded with zeros", ext))
		}
		members = append(members, Member{Ext: ext, Bytes: content})
		offset += padded(size)
	}

	return key, members, digestSorted(members), nil
}

// readHeader parses the name and size in the header block at offset, then requires the block to equal the one
// that appendHeader writes for them. Other tar fields are inspected only to improve error messages.
func readHeader(b []byte, offset int) (name string, size int, err *invalid.Error) {
	if len(b)-offset < tarBlock {
		return "", 0, invalid.Errorf("sample", "truncated tar archive: %d bytes remain, less than a header",
			len(b)-offset)
	}

	block := b[offset : offset+tarBlock]
	if isZero(block) {
		return "", 0, invalid.Errorf("sample", "a block of zeros where a member should be").
			WithRemedy("a sample's bytes end with its last member")
	}

	nameBytes, _, _ := bytes.Cut(block[:100], []byte{0})
	name = string(nameBytes)

	// Byte 156 is the entry's type, and bytes 124 to 134 are its size.
	switch kind := block[156]; kind {
	case '0': // a plain file
	case '1', '2':
		return "", 0, invalid.Errorf("sample", "%q is a link", name).WithRemedy("only plain files are allowed")
	case '5':
		return "", 0, invalid.Errorf("sample", "%q is a directory", name).WithRemedy("only plain files are allowed")
	default:
		return "", 0, invalid.Errorf("sample", "%q has type %q", name, string(kind)).
			WithRemedy("only plain USTAR files are allowed")
	}

	for _, c := range block[124:135] {
		if c < '0' || c > '7' {
			return "", 0, invalid.Errorf("sample", "the size of %q is not eleven octal digits", name)
		}
		size = size<<3 | int(c-'0')
		if size > MaxSampleBytes {
			return "", 0, invalid.Errorf("sample", "%q has more than %d bytes", name, MaxSampleBytes)
		}
	}

	if name == "" || !bytes.Equal(appendHeader(make([]byte, 0, tarBlock), name, size), block) {
		return "", 0, invalid.Errorf("sample", "the header of %q is not canonical", name).
			WithRemedy("USTAR, mode 0644, owner 0, group 0, time 0, no names")
	}
	return name, size, nil
}

// blankHeader is a USTAR header block without a name and a size, and blankSum the sum of its bytes. Its fields by
// offset: 0 name, 100 mode, 108 owner, 116 group, 124 size, 136 time, 148 checksum, 156 type, 257 magic and version,
// 329 and 337 device numbers.
var blankHeader, blankSum = func() (h [tarBlock]byte, sum int) {
	copy(h[100:], "0000644\x00")
	copy(h[108:], "0000000\x00")
	copy(h[116:], "0000000\x00")
	copy(h[136:], "00000000000\x00")
	copy(h[148:], "        ") // the checksum field is summed as spaces
	h[156] = '0'
	copy(h[257:], "ustar\x0000")
	copy(h[329:], "0000000\x00")
	copy(h[337:], "0000000\x00")
	return h, sumOf(h[:])
}()

// appendHeader appends a USTAR header block. It avoids archive/tar because packs are content-addressed, so
// their keys depend on every header byte.
func appendHeader(dst []byte, name string, size int) []byte {
	dst = append(dst, blankHeader[:]...)
	h := dst[len(dst)-tarBlock:]
	nameLength := copy(h[:100], name)
	octal(h[124:135], size)
	octal(h[148:154], blankSum+sumOf(h[:nameLength])+sumOf(h[124:135]))
	h[154] = 0
	return dst
}

func sumOf(b []byte) (sum int) {
	for _, c := range b {
		sum += int(c)
	}
	return sum
}

// octal fills a field with n in octal digits, with leading zeros.
func octal(field []byte, n int) {
	for i := len(field) - 1; i >= 0; i-- {
		field[i] = '0' + byte(n&7)
		n >>= 3
	}
}

// sortMembers validates a sample's members, and returns a copy sorted by extension.
func sortMembers(members []Member) ([]Member, error) {
	if len(members) == 0 || len(members) > MaxMembers {
		return nil, invalid.Errorf("members", "%d members; 1 to %d are allowed", len(members), MaxMembers)
	}

	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b Member) int { return strings.Compare(a.Ext, b.Ext) })
	for i, m := range sorted {
		if !validExt(m.Ext) {
			return nil, invalid.Errorf("members", "%q is not an extension", m.Ext).
				WithRemedy("lower-case letters, digits, '_' and '-', words joined by dots, at most %d bytes", MaxExt)
		}
		if i > 0 && m.Ext == sorted[i-1].Ext {
			return nil, invalid.Errorf("members", "two members are called %q", m.Ext)
		}
		if len(m.Bytes) > MaxSampleBytes {
			return nil, invalid.Errorf("members", "member %q has %d bytes; at most %d are allowed",
				m.Ext, len(m.Bytes), MaxSampleBytes)
		}
	}

	return sorted, nil
}

// digestSorted computes [SampleDigest] of members that are valid and sorted.
func digestSorted(members []Member) Digest {
	h := sha256.New()
	h.Write([]byte("hone/sample/1"))

	var n [8]byte
	for _, m := range members {
		binary.BigEndian.PutUint64(n[:], uint64(len(m.Ext)))
		h.Write(n[:])
		h.Write([]byte(m.Ext))
		binary.BigEndian.PutUint64(n[:], uint64(len(m.Bytes)))
		h.Write(n[:])
		h.Write(m.Bytes)
	}
	return Digest(h.Sum(nil))
}

// validKey reports whether key is a valid sample key. Dots are forbidden because WebDataset splits a name at
// the first dot.
func validKey(key string) bool {
	if key == "" || len(key) > maxKey {
		return false
	}
	for _, c := range []byte(key) {
		isUpper := c >= 'A' && c <= 'Z'
		if !isUpper && !isWordByte(c) {
			return false
		}
	}
	return true
}

func validExt(ext string) bool {
	if ext == "" || len(ext) > MaxExt {
		return false
	}

	for word := range strings.SplitSeq(ext, ".") {
		if word == "" {
			return false
		}
		for _, c := range []byte(word) {
			if !isWordByte(c) {
				return false
			}
		}
	}
	return true
}

// isWordByte reports whether c is a lower-case letter, a digit, '_' or '-'.
func isWordByte(c byte) bool {
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-'
}

var zeroBlock [tarBlock]byte

func isZero(b []byte) bool { return bytes.Equal(b, zeroBlock[:len(b)]) }

// padded is n rounded up to whole tar blocks.
func padded(n int) int { return (n + tarBlock - 1) &^ (tarBlock - 1) }

// MaxSampleBytes limits the total size of a sample's members.
const MaxSampleBytes = 64 << 20

// MaxBundleBytes is the size of the largest bundle: the tar of a unit's samples.
const MaxBundleBytes = MaxUnit*MaxSampleBytes + 2*tarBlock
