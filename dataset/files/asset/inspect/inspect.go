package inspect

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"

	"hone/dataset/media/quality/fingerprint"
)

// Report describes a file that opens.
type Report struct {
	Kind, Format string
	// References lists the paths of the other files that it needs, in ascending order.
	References []string
	// Edits maps the path of a file to the replacements of text, in order of position, that turn each of its
	// references to other files into a plain relative path.
	Edits map[string][]Edit
	// Attributes are its measurements.
	Attributes map[string]string
	// Extent is the longest side of a model's bounding box, in metres, or -1 if it is unknown.
	Extent float64
	// Thumbnail is a JPEG, or nil.
	Thumbnail []byte
	// Fingerprint is set for images and texts.
	Fingerprint *fingerprint.Fingerprint
	// Note says why a file that shows no damage was not decoded in full, and what it therefore lacks.
	Note string

	// preview is the image from which Open makes the thumbnail, if the format's function has set one.
	preview image.Image
}

// file is the file being inspected.
type file struct {
	Report
	folder fs.FS
	name   string
	size   int64
	in     io.Reader
	// referenceErr is set if a referenced file was not found, or if there are too many.
	referenceErr error
}

// format is a file format: the kind of asset that it holds, and the function that checks and measures a file.
type format struct {
	kind string
	open func(*file) error
}

// These formats have several extensions.
var (
	imageFormat = format{"image", openImage}
	torchFormat = format{"checkpoint", signature("PK\x03\x04", "\x80")}
)

// formats are the known formats, by file extension. Those with signature are checked only by their magic bytes.
var formats = map[string]format{
	"glb":  {"model", openGLTF},
	"gltf": {"model", openGLTF},
	"obj":  {"model", openOBJ},

	"hdr": {"environment", openRadiance},
	"exr": {"environment", signature("v/1\x01")},

	"png": imageFormat, "jpg": imageFormat, "jpeg": imageFormat, "webp": imageFormat,
	"tif": imageFormat, "tiff": imageFormat, "bmp": imageFormat, "gif": imageFormat,
	"jpe": imageFormat, "jfif": imageFormat,

	"ttf": {"font", openFont},
	"otf": {"font", openFont},
	"ttc": {"font", openFont},

	"wav":  {"audio", openWAV},
	"flac": {"audio", openFLAC},
	"ogg":  {"audio", signature("OggS")},
	"mp3":  {"audio", signature("ID3", "\xff\xfb", "\xff\xfa", "\xff\xf3", "\xff\xf2", "\xff\xe3", "\xff\xe2")},

	"txt": {"text", openText},
	"md":  {"text", openText},
	"rst": {"text", openText},
	"pdf": {"text", signature("%PDF-")},

	"safetensors": {"checkpoint", openSafetensors},
	"gguf":        {"checkpoint", signature("GGUF")},
	"onnx":        {"checkpoint", signature("\x08")},
	"pt":          torchFormat,
	"pth":         torchFormat,
	"ckpt":        torchFormat,
}

func extension(name string) string { return strings.ToLower(strings.TrimPrefix(path.Ext(name), ".")) }

// Kind returns the kind of asset that a file's extension implies, or "" for an unknown format.
func Kind(name string) string { return formats[extension(name)].kind }

// Open inspects a file. A file of unknown format is only checked not to be empty, and has no Kind. A model may
// refer to any file of fsys. With an error, the report is nil or has only the references that were found.
func Open(fsys fs.FS, name string) (_ *Report, err error) {
	in, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()

	info, err := in.Stat()
	if err != nil {
		return nil, err
	}

	known := formats[extension(name)]
	f := &file{
		Report: Report{
			Kind:       known.kind,
			Format:     extension(name),
			Attributes: map[string]string{},
			Edits:      map[string][]Edit{},
		},
		folder: fsys,
		name:   name,
		size:   info.Size(),
	}

	// The first bytes reveal common results of a failed download, which deserve a clearer error than the decoder's.
	head := make([]byte, min(512, f.size))
	if _, err := io.ReadFull(in, head); err != nil {
		return nil, err
	}

	f.in = io.MultiReader(bytes.NewReader(head), in)
	switch {
	case f.size == 0:
		return nil, errors.New("it is empty")
	case bytes.HasPrefix(head, []byte("version https://git-lfs")):
		return nil, errors.New("it is a Git LFS pointer: run git lfs pull")
	case known.open == nil:
		return &f.Report, nil
	case known.kind != "text" && strings.HasPrefix(http.DetectContentType(head), "text/html"):
		return nil, errors.New("it is a web page")
	}

	// A decoder may panic on a damaged file.
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("it does not open as %s: %v", f.Format, p)
		}
	}()

	if err := known.open(f); err != nil {
		return &Report{References: f.References}, fmt.Errorf("it does not open as %s: %w", f.Format, err)
	}

	slices.Sort(f.References)
	if f.preview != nil {
		f.Thumbnail, err = thumbnail(f.preview)
		f.preview = nil
	}
	return &f.Report, err
}

// maxRead bounds a file that must be in memory to be opened.
const maxRead = 1 << 30

func readAll(r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxRead+1))
	if err == nil && len(b) > maxRead {
		err = fmt.Errorf("it has more than %d MiB", maxRead>>20)
	}
	return b, err
}

var errNoSignature = errors.New("it lacks the format's signature")

func (f *file) setInt(attribute string, n int64) { f.Attributes[attribute] = fmt.Sprint(n) }

func (f *file) setFloat(attribute string, x float64) {
	f.Attributes[attribute] = fmt.Sprintf("%.6g", x)
}

// signature returns a check that a file begins with one of the prefixes.
func signature(prefixes ...string) func(*file) error {
	return func(f *file) error {
		head, err := io.ReadAll(io.LimitReader(f.in, 16))
		if err == nil &&
			!slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(string(head), p) }) {
			err = errNoSignature
		}
		return err
	}
}
