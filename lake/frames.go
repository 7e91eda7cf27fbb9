package lake

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// A large manifest, address object or delta is stored in Zstandard's seekable format: independent frames, and then a
// skippable frame that lists their sizes. zstd -d reads it like any other file, and a search decodes only a few frames.
//
//	skippable frame   seekTableMagic, and the length of the rest, in 4 bytes each
//	each frame        its stored and its decoded size, in 4 bytes each
//	footer            the number of frames in 4 bytes, a zero byte, and seekableMagic

const (
	// frameBytes is the decoded size of every frame but the last.
	frameBytes = 1 << 17

	seekTableMagic = 0x184d2a5e
	seekableMagic  = 0x8f92eab1
	footerBytes    = 9
)

// The codecs of single frames are safe for concurrent use. With these options, creating them cannot fail.
var (
	frameEncoder = sync.OnceValue(func() *zstd.Encoder {
		encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2))
		return encoder
	})
	frameDecoder = sync.OnceValue(func() *zstd.Decoder {
		decoder, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(2*frameBytes))
		return decoder
	})
)

// frameWriter compresses what is written to it. Close completes the file.
type frameWriter struct {
	out            io.Writer
	pending, frame []byte
	seekTable      []byte
}

func (w *frameWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), frameBytes-len(w.pending))
		w.pending = append(w.pending, rest[:n]...)
		rest = rest[n:]
		if len(w.pending) < frameBytes {
			break
		}
		if err := w.writeFrame(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (w *frameWriter) writeFrame() error {
	w.frame = frameEncoder().EncodeAll(w.pending, w.frame[:0])
	w.seekTable = binary.LittleEndian.AppendUint32(w.seekTable, uint32(len(w.frame)))
	w.seekTable = binary.LittleEndian.AppendUint32(w.seekTable, uint32(len(w.pending)))
	w.pending = w.pending[:0]
	_, err := w.out.Write(w.frame)
	return err
}

func (w *frameWriter) Close() error {
	if len(w.pending) > 0 {
		if err := w.writeFrame(); err != nil {
			return err
		}
	}

	b := binary.LittleEndian.AppendUint32(nil, seekTableMagic)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(w.seekTable)+footerBytes))
	b = append(b, w.seekTable...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(w.seekTable)/8))
	b = append(b, 0)
	b = binary.LittleEndian.AppendUint32(b, seekableMagic)
	_, err := w.out.Write(b)
	return err
}

// frameStream decodes a file from its start.
type frameStream struct{ decoder *zstd.Decoder }

func newFrameStream(in io.Reader) frameStream {
	// Without concurrency, the decoder starts no goroutine, and need not be closed.
	decoder, _ := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(2*frameBytes))
	return frameStream{decoder}
}

func (s frameStream) Read(p []byte) (int, error) {
	n, err := s.decoder.Read(p)
	_, isOfFile := errors.AsType[*fs.PathError](err)
	if err != nil && err != io.EOF && !isOfFile && !isContextError(err) { //nolint:errorlint // Read never wraps io.EOF
		err = fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return n, err
}

// frameFile decodes a file at any offset. It is not safe for concurrent use.
type frameFile struct {
	file io.ReaderAt
	// starts has the offset of each frame in the file, and the end of the last.
	starts []int64
	// size is that of the decoded file.
	size int64
	// decoded is the frame that was read last, and current is its number.
	decoded []byte
	current int64
}

// openFrames reads the list of frames.
func openFrames(file io.ReaderAt, storedSize int64) (*frameFile, error) {
	var footer [footerBytes]byte
	if _, err := file.ReadAt(footer[:], storedSize-footerBytes); err != nil {
		return nil, errors.Join(ErrCorrupt, err)
	}
	tableBytes := 8 * int64(binary.LittleEndian.Uint32(footer[:]))
	tableStart := storedSize - footerBytes - tableBytes
	if binary.LittleEndian.Uint32(footer[5:]) != seekableMagic || tableStart < 0 {
		return nil, ErrCorrupt
	}

	table := make([]byte, tableBytes)
	if _, err := file.ReadAt(table, tableStart); err != nil {
		return nil, err
	}

	f := &frameFile{file: file, starts: []int64{0}, current: -1}
	end := int64(0)
	for ; len(table) > 0; table = table[8:] {
		end += int64(binary.LittleEndian.Uint32(table))
		f.starts = append(f.starts, end)
		f.size += int64(binary.LittleEndian.Uint32(table[4:]))
	}
	if end > tableStart {
		return nil, ErrCorrupt
	}
	return f, nil
}

// ReadAt implements [io.ReaderAt] for the decoded bytes.
func (f *frameFile) ReadAt(p []byte, offset int64) (n int, _ error) {
	for n < len(p) {
		if offset >= f.size {
			return n, io.EOF
		}
		if err := f.decode(offset / frameBytes); err != nil {
			return n, err
		}
		if offset%frameBytes >= int64(len(f.decoded)) {
			return n, ErrCorrupt
		}

		copied := copy(p[n:], f.decoded[offset%frameBytes:])
		n += copied
		offset += int64(copied)
	}
	return n, nil
}

func (f *frameFile) decode(frame int64) (err error) {
	if frame == f.current {
		return nil
	}
	if frame+1 >= int64(len(f.starts)) {
		return ErrCorrupt
	}

	f.current = -1
	stored := make([]byte, f.starts[frame+1]-f.starts[frame])
	_, readErr := f.file.ReadAt(stored, f.starts[frame])
	f.decoded, err = frameDecoder().DecodeAll(stored, f.decoded[:0])
	if readErr != nil || err != nil {
		return cmp.Or(readErr, errors.Join(ErrCorrupt, err))
	}
	f.current = frame
	return nil
}
