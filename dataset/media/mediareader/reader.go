package mediareader

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"hone/dataset/media/mediafile"
	"hone/internal/lru"
	"hone/loop"
)

// ErrUnsupported marks a file that may be sound, but has a feature that the libraries lack.
var ErrUnsupported = errors.New("cannot be read")

// Reading is what the reader has found in a file.
type Reading struct {
	// Problem says why the file cannot be decoded, in words that follow its name. The other fields are then empty.
	Problem string
	// Damaged accompanies a Problem unless the file may be whole, as one with only sound or above a limit is.
	Damaged  bool
	Findings []Finding
	// Digest identifies the pixels, whatever the file's metadata.
	Digest string
	// Motion is a clip's mean change of brightness between frames, as a share of the full range; nil for other files.
	Motion *float64
	// Preview is a PNG, or nil. Frames counts the frames or slices, of which it shows one.
	Preview []byte `json:"-"`
	Frames  int
	// Window and Level are the width and the centre of the preview's values that a CT shows; 0 for other files.
	Window, Level int
}

// Finding is a defect of a file's values.
type Finding struct {
	// Kind is Blank, Infinite or NaN.
	Kind string
	// Part names an array within the file, if it has several. Text follows those names.
	Part, Text string
}

// The kinds of finding.
const (
	Blank    = "blank"
	Infinite = "infinite"
	NaN      = "nan"
)

// Check reads all of a file. A file of no known kind is taken for an image.
func Check(ctx context.Context, m loop.Member, withPreview bool) (*Reading, error) {
	return call(ctx, m, request{Check: true, Preview: withPreview})
}

type previewKey struct {
	digest loop.Digest
	frame  int
}

var previews = lru.Cache[previewKey, *Reading]{MaxBytes: 64 << 20}

// Forget empties the cache of previews, after an erasure.
func Forget() { previews.Clear() }

// Preview shows a frame or slice of a file, counted from 1, or the middle one for 0. The caller must not change the
// result.
func Preview(ctx context.Context, m loop.Member, frame int) (*Reading, error) {
	key := previewKey{sha256.Sum256(m.Bytes), frame}
	if r, ok := previews.Get(key); ok {
		return r, nil
	}
	r, err := call(ctx, m, request{Preview: true, Frame: frame})
	if err == nil {
		previews.Put(key, r, 1<<10+len(r.Preview))
	}
	return r, err
}

// PreviewOfSample is [Preview] for the files of [mediafile.Shown], and also returns the file's name. The result is nil
// if there is nothing to show. A damaged file is an error.
func PreviewOfSample(ctx context.Context, members []loop.Member, frame int) (_ *Reading, name string, _ error) {
	files := mediafile.Shown(members)
	if files == nil {
		return nil, "", nil
	}

	// In a series, each file is a slice.
	m := files[len(files)/2]
	if len(files) > 1 && frame > 0 {
		m = files[min(frame, len(files))-1]
		frame = 0
	}

	r, err := Preview(ctx, m, frame)
	switch {
	case err != nil:
		return nil, m.Ext, err
	case r.Problem != "":
		return nil, m.Ext, fmt.Errorf("%s %s", m.Ext, r.Problem)
	case r.Preview == nil:
		return nil, m.Ext, nil
	case len(files) > 1:
		r = new(*r)
		r.Frames = len(files)
	}
	return r, m.Ext, nil
}

// Playable returns a clip in a format that browsers play. Without the libraries, an MP4 or WebM file is returned as it
// is, since most are playable.
func Playable(ctx context.Context, m loop.Member) ([]byte, error) {
	r, err := call(ctx, m, request{Play: true})
	switch {
	case err != nil && slices.Contains([]string{"video/mp4", "video/webm"}, http.DetectContentType(m.Bytes)):
		return m.Bytes, nil
	case err != nil:
		return nil, err
	case r.Problem != "":
		return nil, fmt.Errorf("%s %s", m.Ext, r.Problem)
	case r.Preview == nil:
		return m.Bytes, nil
	}
	return r.Preview, nil
}
