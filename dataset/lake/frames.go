package lake

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"hone/internal/invalid"
)

// Compressed packs and manifests are in Zstandard's seekable format, which any zstd decoder reads: independent frames,
// and then a skippable frame with their sizes, the seek table. All frames but the last have the same decoded size.
//
//	frame ... | magic, length | (stored size, decoded size) for each frame | frames, flags, magic
//
// The flags are a zero byte. Every other field has four bytes, little-endian.

const (
	skippableMagic = 0x184D2A5E
	footerMagic    = 0x8F92EAB1

	// The sizes of the seek table's parts, in bytes.
	tableHeader = 8
	tableEntry  = 8
	tableFooter = 9
)

// errUndecodable means that damage hides a part of a compressed file. To a reader, that is like a truncated file.
var errUndecodable = fmt.Errorf("%w: it cannot be decompressed: %w", ErrCorrupt, io.ErrUnexpectedEOF)

// The options of the encoder and the decoder are constant and valid. Both are safe for concurrent use.
var (
	frameEncoder = sync.OnceValue(func() *zstd.Encoder {
		encoder, _ := zstd.NewWriter(nil,
			zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(manifestFrameBytes))
		return encoder
	})
	frameDecoder = sync.OnceValue(func() *zstd.Decoder {
		decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(maxCompressedTar))
		return decoder
	})
)

// frameBuffers holds buffers for decoding a sample of a pack.
var frameBuffers = sync.Pool{New: func() any { return new([2 * packFrameBytes]byte) }}

// frameWriter compresses what is written to it. Close completes the file.
type frameWriter struct {
	out        io.Writer
	frameBytes int

	pending, frame, entries []byte
}

func (w *frameWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), w.frameBytes-len(w.pending))
		w.pending = append(w.pending, rest[:n]...)
		rest = rest[n:]
		if len(w.pending) < w.frameBytes {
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
	w.entries = binary.LittleEndian.AppendUint32(w.entries, uint32(len(w.frame)))
	w.entries = binary.LittleEndian.AppendUint32(w.entries, uint32(len(w.pending)))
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

	b := binary.LittleEndian.AppendUint32(nil, skippableMagic)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(w.entries)+tableFooter))
	b = append(b, w.entries...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(w.entries)/tableEntry))
	b = append(b, 0)
	b = binary.LittleEndian.AppendUint32(b, footerMagic)
	_, err := w.out.Write(b)
	return err
}

// frameStream decodes a file from its start.
type frameStream struct{ decoder *zstd.Decoder }

func newFrameStream(in io.Reader) frameStream {
	// Without concurrency, the decoder starts no goroutine, and need not be closed.
	decoder, _ := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(2*manifestFrameBytes))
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

// position is a place between frames, as an offset in the stored and in the decoded file.
type position struct{ stored, decoded int64 }

// seekTable locates the frames of a file.
type seekTable struct {
	entries []byte
	end     position // of the last frame
	// lastFrames are the stored bytes before the table that were read along with it.
	lastFrames []byte
}

// readSeekTable reads a table of up to maxTable bytes, whose frames hold frameBytes each.
func readSeekTable(read rangeReader, frameBytes, maxTable int64) (t seekTable, err error) {
	tail, err := read(atEnd, maxTable)
	if err != nil {
		return t, err
	}

	footer := len(tail) - tableFooter
	if footer < 0 || binary.LittleEndian.Uint32(tail[len(tail)-4:]) != footerMagic {
		return t, errUndecodable
	}
	header := footer - int(binary.LittleEndian.Uint32(tail[footer:]))*tableEntry - tableHeader
	if header < 0 || binary.LittleEndian.Uint32(tail[header:]) != skippableMagic {
		return t, errUndecodable
	}

	t.lastFrames = tail[:header]
	t.entries = tail[header+tableHeader : footer]
	for entry := range slices.Chunk(t.entries, tableEntry) {
		next := t.end.after(entry)

		// The table has no checksum, and a wrong decoded size would shift the frames that follow.
		decoded := next.decoded - t.end.decoded
		if t.end.decoded%frameBytes != 0 || decoded == 0 || decoded > frameBytes || next.stored-t.end.stored > 2*frameBytes {
			return t, errUndecodable
		}
		t.end = next
	}
	return t, nil
}

// after returns the end of the frame that begins at p and has an entry of the seek table.
func (p position) after(entry []byte) position {
	return position{
		stored:  p.stored + int64(binary.LittleEndian.Uint32(entry)),
		decoded: p.decoded + int64(binary.LittleEndian.Uint32(entry[4:])),
	}
}

// span returns the bounds of the frames that hold a decoded range.
func (t *seekTable) span(offset, length int64) (from, to position) {
	for entry := range slices.Chunk(t.entries, tableEntry) {
		if to.decoded >= offset+length {
			break
		}
		to = to.after(entry)
		if to.decoded <= offset {
			from = to
		}
	}
	return from, to
}

// decompress returns a range of the decoded file.
func (t *seekTable) decompress(read rangeReader, offset, length int64) (_ []byte, err error) {
	if length > t.end.decoded-offset {
		return nil, invalid.Errorf("address", "%d bytes from %d of %d", length, offset, t.end.decoded)
	}

	from, to := t.span(offset, length)
	var frames []byte
	if known := t.end.stored - int64(len(t.lastFrames)); from.stored >= known {
		frames = t.lastFrames[from.stored-known : to.stored-known]
	} else if frames, err = read(from.stored, to.stored-from.stored); err != nil {
		return nil, err
	}

	buffer := frameBuffers.Get().(*[2 * packFrameBytes]byte)
	defer frameBuffers.Put(buffer)
	content, err := frameDecoder().DecodeAll(frames, buffer[:0])
	if err != nil || int64(len(content)) != to.decoded-from.decoded {
		return nil, errUndecodable
	}
	return slices.Clone(content[offset-from.decoded:][:length]), nil
}

// frameFile decodes a local file at any offset. It is not safe for concurrent use.
type frameFile struct {
	read       rangeReader
	table      seekTable
	frameBytes int64
	// frame is the one that was decoded last, which begins at the offset start.
	frame []byte
	start int64
}

func openFrames(file io.ReaderAt, size, frameBytes int64) (_ *frameFile, err error) {
	f := &frameFile{frameBytes: frameBytes}
	f.read = func(offset, length int64) ([]byte, error) {
		offset, length = resolveRange(offset, length, size)
		content := make([]byte, length)
		_, err := io.ReadFull(io.NewSectionReader(file, offset, length), content)
		return content, err
	}

	footer, err := f.read(atEnd, tableFooter)
	if err != nil || len(footer) < tableFooter {
		return nil, errors.Join(err, errUndecodable)
	}
	frames := int64(binary.LittleEndian.Uint32(footer))
	f.table, err = readSeekTable(f.read, frameBytes, tableHeader+frames*tableEntry+tableFooter)
	return f, err
}

// ReadAt implements [io.ReaderAt] for the decoded bytes.
func (f *frameFile) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		if offset >= f.table.end.decoded {
			return n, io.EOF
		}

		if start := offset - offset%f.frameBytes; f.frame == nil || start != f.start {
			f.start = start
			f.frame, err = f.table.decompress(f.read, start, min(f.frameBytes, f.table.end.decoded-start))
			if err != nil {
				return n, err
			}
		}

		copied := copy(p[n:], f.frame[offset-f.start:])
		n += copied
		offset += int64(copied)
	}
	return n, nil
}
