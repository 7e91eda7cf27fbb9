package program

import (
	"runtime"
	"sync"

	"hone/dataset/media/imagefile/pngwrite"
	"hone/loop"
)

// This file encodes the raw pixels of the protocol extension "pixels". Samples are encoded on all cores, while their
// program continues, and are emitted in the order of their responses.

// maxPixelBytes limits the raw pixels of one member. The limit on a sample applies to the encoded files.
const maxPixelBytes = 1 << 30

// encoders is a semaphore with a token for each sample that is being encoded, for any program.
var encoders = make(chan struct{}, runtime.GOMAXPROCS(0))

// pixelBuffers holds a *[]byte for raw pixels, which are several times as large as their file.
var pixelBuffers = sync.Pool{New: func() any { return new([]byte) }}

// startReading begins to read a sample's members, and returns a function that waits for them.
func (c *collector) startReading(s *sample) (await func() ([]loop.Member, error)) {
	await = sync.OnceValues(func() ([]loop.Member, error) {
		if len(s.Pixels) > 0 {
			encoders <- struct{}{}
			defer func() { <-encoders }()
		}
		return c.members(s.Files, s.Pixels)
	})
	if len(s.Pixels) > 0 {
		go await() //nolint:errcheck // the caller gets the same result
	}
	return await
}

// encode returns the PNG file of the raw pixels at a path, or in a data URL.
func (c *collector) encode(name, path string, pixels pngwrite.Pixels) ([]byte, error) {
	buffer := pixelBuffers.Get().(*[]byte)
	defer pixelBuffers.Put(buffer)

	raw, err := c.content(name, path, maxPixelBytes, *buffer)
	if err != nil {
		return nil, err
	}
	*buffer = raw
	if !isInline(path) {
		// Its absence tells the program that the worker keeps up. The unit's directory is removed in any case.
		_ = c.root.Remove(path)
	}

	if err := pixels.Validate(len(raw)); err != nil {
		return nil, RuleFiles.violated("the pixels that the sample describes for "+name, err.Error()).
			withRemedy("correct width, height, channels and bits, and write the rows without a header or padding")
	}
	return pixels.Encode(raw), nil
}
