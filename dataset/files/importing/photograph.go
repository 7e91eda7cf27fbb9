package importing

import (
	"errors"
	"fmt"
	"image"
	"io"
	"math"
	"os"
	"syscall"

	"hone/dataset/media/imagefile"
	"hone/loop"
	"hone/loop/sample"
)

// This file reads a photograph that Hone itself must show, describe and convert. An import only stores files, so it
// also takes the whole ones that Hone cannot decode. The errors continue the name of a file.

// ErrUnreadable means that a file's content is unknown, so that a later attempt may succeed although it has not changed.
var ErrUnreadable = errors.New("cannot be read")

// ReadPhotograph returns the content of a file that can be a sample. It never waits for a named pipe.
func ReadPhotograph(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, Unreadable(err)
	}
	defer file.Close()

	info, err := file.Stat()
	switch {
	case err != nil:
		return nil, Unreadable(err)
	case !info.Mode().IsRegular():
		return nil, errIrregular
	case info.Size() == 0:
		return nil, errEmpty
	case info.Size() > sample.MaxSampleBytes:
		return nil, errTooLarge
	}

	content := make([]byte, info.Size())
	if _, err := io.ReadFull(file, content); err != nil {
		return nil, Unreadable(err)
	}
	return content, nil
}

// CheckHeader returns the error of [DecodePhotograph], as far as a file's first and last bytes show it.
func CheckHeader(content []byte) error {
	file, err := imagefile.Open(content, math.MaxInt64)
	switch {
	case err == nil && int64(file.Width)*int64(file.Height) > loop.MaxPixels:
		return fmt.Errorf("has over %d megapixels; scale it down, as with mogrify -resize %d@ FILE",
			loop.MaxPixels/1_000_000, loop.MaxPixels/1_000_000*1_000_000)
	case err == nil && file.Problem == nil:
		return imagefile.Damage(content)
	case err == nil:
		err = file.Problem
	}
	return explain(content, err)
}

// DecodePhotograph returns the result of [imagefile.Glance], unless some part of Hone could not use the file.
func DecodePhotograph(content []byte) (image.Image, error) {
	if err := CheckHeader(content); err != nil {
		return nil, err
	}
	decoded, err := imagefile.Glance(content, loop.MaxPixels)
	if err != nil {
		return nil, explain(content, err)
	}
	return decoded, nil
}

// explain tells a damaged file from a whole one that cannot be decoded, as an import does.
func explain(content []byte, cause error) error {
	if damage := imagefile.Verify(content); damage != nil {
		return damage
	}
	if errors.Is(cause, imagefile.ErrUnreadable) {
		cause = errors.New("has another format than its name says")
	}
	return fmt.Errorf("%w; save it as a plain JPEG or PNG", cause)
}
