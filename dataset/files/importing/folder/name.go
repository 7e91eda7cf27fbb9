package folder

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"hone/dataset/media/mediafile"
)

// parsedName is a file name split into STEM.WORDS.TYPE: see the package documentation. The words may belong to either
// side: x.seg.png is the member (file) seg.png of the example x, or the member png of the example x.seg.
type parsedName struct {
	path string
	// stem includes the directory.
	stem string
	// qualifier are the dot-separated parts between stem and type; often there are none.
	qualifier string
	// fileType is the file type, such as png, including any compression suffix, as in nii.gz.
	fileType string
}

// qualifiedStem returns the example's name if the words belong to the stem.
func (n *parsedName) qualifiedStem() string {
	if n.qualifier == "" {
		return n.stem
	}
	return n.stem + "." + n.qualifier
}

// memberName returns the member's name if the words belong to the member.
func (n *parsedName) memberName() string {
	if n.qualifier == "" {
		return strings.ToLower(n.fileType)
	}
	return strings.ToLower(n.qualifier + "." + n.fileType)
}

var compressionSuffixes = []string{"gz", "bz2", "xz", "zst", "lz4"}

// parseName parses a path. isMemberWord says which of the parts before the type count as words. It returns false for a
// name without an extension.
func parseName(file string, isMemberWord func(string) bool) (n parsedName, ok bool) {
	dir, base := path.Split(file)
	stem, kind, ok := cutLast(base)
	if !ok {
		return parsedName{}, false
	}

	// The type of a compressed file includes the type of its content: nii.gz.
	compressed := slices.Contains(compressionSuffixes, strings.ToLower(kind))
	if rest, contentKind, ok := cutLast(stem); ok && compressed && isWord(contentKind) {
		stem = rest
		kind = contentKind + "." + kind
	}

	// Move words from the end of the stem to n.qualifier, until a part is not a word.
	n = parsedName{path: file, fileType: kind}
	for {
		rest, last, ok := cutLast(stem)
		if !ok || !isMemberWord(last) {
			break
		}
		stem = rest
		n.qualifier = strings.TrimSuffix(last+"."+n.qualifier, ".")
	}

	n.stem = dir + stem
	return n, true
}

// cutLast splits s at the last dot, if both sides are non-empty.
func cutLast(s string) (before, after string, ok bool) {
	i := strings.LastIndexByte(s, '.')
	if i < 1 || i == len(s)-1 {
		return s, "", false
	}
	return s[:i], s[i+1:], true
}

// isWord reports whether a part of a file name may identify a member: a letter, followed by letters, digits, _ or -.
func isWord(s string) bool {
	for i, c := range []byte(s) {
		letter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
		allowedLater := c == '_' || c == '-' || (c >= '0' && c <= '9')
		if !letter && (i == 0 || !allowedLater) {
			return false
		}
	}
	// A long run of hex digits is a hash, as in Roboflow's NAME_jpg.rf.HASH.jpg.
	isHash := len(s) >= 16 && strings.Trim(s, "0123456789abcdefABCDEF-") == ""
	return s != "" && !isHash
}

// Type returns a file's extension in lower case, such as png or nii.gz, or "" if it has none.
func Type(file string) string {
	n, _ := parseName(file, func(string) bool { return false })
	return strings.ToLower(n.fileType)
}

// Extension returns the longest possible member name for a file: seg.png for x.seg.png, but png for frame_0.5.png,
// since a number is not a word.
func Extension(file string) string {
	n, _ := parseName(file, isWord) // a file without an extension has an empty name
	return n.memberName()
}

// IsBareDICOM reports whether a file is DICOM without an extension, such as IM0001 or one that is named by its UID.
func IsBareDICOM(files fs.FS, file string) bool {
	return !isWord(strings.TrimPrefix(path.Ext(file), ".")) && mediafile.IsDICOM(files, file)
}
