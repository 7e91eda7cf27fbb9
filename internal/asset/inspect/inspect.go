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
	"strconv"
	"strings"

	"hone/internal/quality/fingerprint"
	"hone/loop"
)

// Report describes a file that opens.
type Report struct {
	Kind, Format string
	// Refers lists the other files that it needs, relative to its folder, in ascending order.
	Refers []string
	// Attributes are its measurements.
	Attributes map[string]string
	// Extent is the longest side of a model's bounding box, in metres.
	Extent float64
	// Thumbnail is a JPEG, or nil.
	Thumbnail []byte
	// Fingerprint is set for images and texts.
	Fingerprint *fingerprint.Fingerprint

	picture image.Image
}

// file is the file being inspected.
type file struct {
	Report
	folder fs.FS
	name   string
	size   int64
	in     io.Reader
}

type format struct {
	kind string
	open func(*file) error
}

// formats are the known formats, by file extension.
var formats = map[string]format{
	"glb": {"model", openGLTF}, "gltf": {"model", openGLTF}, "obj": {"model", openOBJ},
	"hdr": {"environment", openRadiance}, "exr": {"environment", signature("v/1\x01")},
	"png": {"image", openImage}, "jpg": {"image", openImage}, "jpeg": {"image", openImage}, "webp": {"image", openImage},
	"tif": {"image", openImage}, "tiff": {"image", openImage}, "bmp": {"image", openImage}, "gif": {"image", openImage},
	"ttf": {"font", openFont}, "otf": {"font", openFont}, "ttc": {"font", openFont},
	"wav": {"audio", openWAV}, "flac": {"audio", openFLAC}, "ogg": {"audio", signature("OggS")},
	"mp3": {"audio", signature("ID3", "\xff\xfb", "\xff\xfa", "\xff\xf3", "\xff\xf2", "\xff\xe3")},
	"txt": {"text", openText}, "md": {"text", openText}, "rst": {"text", openText}, "pdf": {"text", signature("%PDF-")},
	"safetensors": {"checkpoint", openSafetensors}, "gguf": {"checkpoint", signature("GGUF")}, "onnx": {"checkpoint", signature("\x08")},
	"pt": {"checkpoint", signature("PK\x03\x04", "\x80")}, "pth": {"checkpoint", signature("PK\x03\x04", "\x80")}, "ckpt": {"checkpoint", signature("PK\x03\x04", "\x80")},
}

func extension(name string) string { return strings.ToLower(strings.TrimPrefix(path.Ext(name), ".")) }

// Kind returns the kind of asset that a file's extension implies, or "" for an unknown format.
func Kind(name string) string { return formats[extension(name)].kind }

// Open inspects a file. A file of unknown format is only checked not to be empty, and has no Kind.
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
	folder, err := fs.Sub(fsys, path.Dir(name))
	if err != nil {
		return nil, err
	}
	known := formats[extension(name)]
	f := &file{Report: Report{Kind: known.kind, Format: extension(name), Attributes: map[string]string{}}, folder: folder, name: path.Base(name), size: info.Size()}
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
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("it does not open as %s: %v", f.Format, p)
		}
	}()
	if err := known.open(f); err != nil {
		return nil, fmt.Errorf("it does not open as %s: %w", f.Format, err)
	}
	slices.Sort(f.Refers)
	if f.picture != nil {
		f.Thumbnail, err = thumbnail(f.picture)
		f.picture = nil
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

// refer records a reference to another file, and returns that file's path in the folder.
func (f *file) refer(from, reference string) (string, error) {
	reference = strings.ReplaceAll(reference, `\`, "/")
	name := path.Join(path.Dir(from), reference)
	if strings.HasPrefix(reference, "/") || strings.Contains(reference, ":") || !loop.ValidAssetPath(name) {
		return "", fmt.Errorf("it refers to %.200q, outside its folder: embed that file, or move it into the folder", reference)
	}
	if info, err := fs.Stat(f.folder, name); err != nil || !info.Mode().IsRegular() {
		return "", fmt.Errorf("it refers to %.200q, which is not a file in its folder", reference)
	}
	if name != f.name && !slices.Contains(f.Refers, name) {
		f.Refers = append(f.Refers, name)
	}
	if len(f.Refers) >= loop.MaxAssetFiles {
		return "", fmt.Errorf("it refers to more than %d files", loop.MaxAssetFiles-1)
	}
	return name, nil
}

func (f *file) count(attribute string, n int64) { f.Attributes[attribute] = strconv.FormatInt(n, 10) }

func (f *file) measure(attribute string, x float64) {
	f.Attributes[attribute] = strconv.FormatFloat(x, 'g', 6, 64)
}

// signature returns a check that a file begins with one of the prefixes.
func signature(prefixes ...string) func(*file) error {
	return func(f *file) error {
		head, err := io.ReadAll(io.LimitReader(f.in, 16))
		if err == nil && !slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(string(head), p) }) {
			err = errors.New("it lacks the format's signature")
		}
		return err
	}
}
