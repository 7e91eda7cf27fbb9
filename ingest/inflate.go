package ingest

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// maxWindow bounds the zstd window size; RFC 9659 allows no more over HTTP.
const maxWindow = 8 << 20

// decompressors maps each supported Content-Encoding to its decompressor.
var decompressors = map[string]func(io.Reader) (io.ReadCloser, error){
	"":     func(r io.Reader) (io.ReadCloser, error) { return io.NopCloser(r), nil },
	"gzip": func(r io.Reader) (io.ReadCloser, error) { return gzip.NewReader(r) },
	"zstd": func(r io.Reader) (io.ReadCloser, error) {
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	},
}

// newDecompressor returns a reader that decompresses r, or nil if the Content-Encoding is not supported.
func newDecompressor(r io.Reader, encoding string) *decompressor {
	encoding = strings.ToLower(strings.TrimSpace(encoding))
	open, known := decompressors[encoding]
	if !known {
		return nil
	}
	return &decompressor{r: r, encoding: encoding, open: open}
}

// decompressor decompresses a body. It opens the decompressor on the first Read, because the client may be waiting for
// 100 Continue.
type decompressor struct {
	r        io.Reader
	encoding string
	open     func(io.Reader) (io.ReadCloser, error)
	decoder  io.ReadCloser
}

func (d *decompressor) Read(p []byte) (int, error) {
	if d.decoder == nil {
		decoder, err := d.open(d.r)
		if err != nil {
			return 0, d.wrapError(err)
		}
		d.decoder = decoder
	}
	n, err := d.decoder.Read(p)
	return n, d.wrapError(err)
}

func (d *decompressor) wrapError(err error) error {
	if err == nil || errors.Is(err, io.EOF) || d.encoding == "" {
		return err
	}
	return fmt.Errorf("as %s: %w", d.encoding, err)
}

// Close frees what the decoder holds, but leaves the body open.
func (d *decompressor) Close() {
	if d.decoder != nil {
		d.decoder.Close()
	}
}
