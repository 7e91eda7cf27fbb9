package mediafile

import (
	"encoding/hex"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// Gate is the name of the gate that reads these files.
const Gate = loop.MediaGate

// Kind is a family of formats. Its value is that of the reader's protocol.
type Kind string

// The kinds, from the one that best stands for a sample.
const (
	Clip   Kind = "clip"
	Volume Kind = "volume"
	DICOM  Kind = "dicom"
	Array  Kind = "array"
)

var (
	kinds      = []Kind{Clip, Volume, DICOM, Array}
	extensions = map[Kind][]string{
		Clip:   strings.Fields("mp4 m4v mov mkv webm avi mpg mpeg gif"),
		Volume: strings.Fields("nii nii.gz"),
		DICOM:  strings.Fields("dcm dicom ima"),
		Array:  strings.Fields("npy npz h5 hdf5 exr"),
	}
)

// KindOf returns the kind of a file by its name, or "". Scanners often write DICOM files without an extension, so
// those are also known by their first bytes.
func KindOf(m loop.Member) Kind {
	for _, kind := range kinds {
		if hasExtension(m.Ext, extensions[kind]) {
			return kind
		}
	}
	if hasDICOMHeader(m.Bytes) {
		return DICOM
	}
	return ""
}

const dicomHeaderBytes = 132

func hasDICOMHeader(content []byte) bool {
	return len(content) >= dicomHeaderBytes && string(content[dicomHeaderBytes-4:dicomHeaderBytes]) == "DICM"
}

// IsDICOM reports whether a file begins like a DICOM file, and is not the index of a scanner's folder.
func IsDICOM(files fs.FS, name string) bool {
	info, err := fs.Stat(files, name)
	if err != nil || !info.Mode().IsRegular() || strings.EqualFold(path.Base(name), "DICOMDIR") {
		return false
	}
	file, err := files.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()

	header := make([]byte, dicomHeaderBytes)
	_, err = io.ReadFull(file, header)
	return err == nil && hasDICOMHeader(header)
}

// HasSignature reports whether content begins like a clip, a DICOM file or a compressed volume. An encrypted file does
// not.
func HasSignature(content []byte) bool {
	return hasDICOMHeader(content) || signature.MatchString(hex.EncodeToString(lists.Head(content, 8)))
}

// signature matches the first bytes of gzip, Matroska, AVI and MP4, in hexadecimal.
var signature = regexp.MustCompile(`^(1f8b|1a45dfa3|52494646|.{8}66747970)`)

// hasExtension also accepts a bare extension, which is the name of an imported sample's file.
func hasExtension(name string, extensions []string) bool {
	name = "." + strings.ToLower(name)
	return slices.ContainsFunc(extensions, func(extension string) bool { return strings.HasSuffix(name, "."+extension) })
}

var labelName = regexp.MustCompile(`(?i)mask|label|(^|[^a-z])seg|instance|semantic|flow`)

// IsLabel reports whether a file or an array is named like labels, which may be empty.
func IsLabel(name string) bool { return labelName.MatchString(name) }

// annotationName matches further names of what describes another file. A short word must stand alone.
var annotationName = regexp.MustCompile(`(?i)annot|truth|heatmap|occupancy|(^|[^a-z])(gt|alpha|matte|meta|metadata|class|boxes)([^a-z]|$)`)

// IsAnnotation reports whether a file or an array is named like something that describes another, and so may be empty.
func IsAnnotation(name string) bool { return IsLabel(name) || annotationName.MatchString(name) }

// controlName matches what accompanies a picture.
var controlName = regexp.MustCompile(`(?i)depth|edge|normal|control`)

// Shown returns the file that a sample's preview shows, or the files of a series of DICOM slices. It returns nil if the
// sample has no file of these kinds.
func Shown(members []loop.Member) []loop.Member {
	isPicture := func(m loop.Member) bool { return !IsLabel(m.Ext) && !controlName.MatchString(m.Ext) }
	for _, candidates := range [][]loop.Member{lists.Filter(members, isPicture), members} {
		for _, kind := range kinds {
			files := lists.Filter(candidates, func(m loop.Member) bool { return KindOf(m) == kind })
			if len(files) > 0 && kind == DICOM {
				return files
			} else if len(files) > 0 {
				return files[:1]
			}
		}
	}
	return nil
}

// StandIn returns the file whose preview stands in for a sample's image. It reports false if the sample has an image.
func StandIn(members []loop.Member) (loop.Member, bool) {
	if _, hasImage := annotation.MainImage(members); hasImage {
		return loop.Member{}, false
	}
	files := Shown(members)
	if files == nil {
		return loop.Member{}, false
	}
	return files[len(files)/2], true
}
