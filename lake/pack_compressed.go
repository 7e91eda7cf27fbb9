package lake

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"hone/internal/invalid"
	"hone/loop"
)

// A compressed pack is a tar in Zstandard's seekable format, which any zstd decoder reads: independent frames, and then
// a skippable frame with their sizes, the seek table. Reading a sample decodes only the frames that hold it.
//
//	frame ... | magic, length | (stored size, size in the tar) for each frame | frames, flags, magic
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

const (
	// smallSample is the mean size of samples up to which compression is tried. Above it, tar's headers and padding
	// are a small share, and samples are mostly images that are compressed already.
	smallSample = 16 << 10
	// packFrameBytes is how much of the tar a frame holds. Larger frames compress better, and make each read slower.
	packFrameBytes = 16 << 10
	// maxCompressedTar bounds the tar of a compressed pack, and so maxTable its seek table. Readers rely on both.
	maxCompressedTar = 8 << 20
	maxTable         = tableHeader + tableEntry*maxCompressedTar/packFrameBytes + tableFooter
	// trialBytes is how much of a tar is compressed before a poor ratio ends the attempt.
	trialBytes = 4 * packFrameBytes
)

// errUndecodable means that damage hides a part of a compressed pack. To a reader, that is like a truncated file.
var errUndecodable = fmt.Errorf("%w: it cannot be decompressed: %w", ErrCorrupt, io.ErrUnexpectedEOF)

// The options of the encoder and the decoder are constant and valid. Both are safe for concurrent use.
var (
	packEncoder = sync.OnceValue(func() *zstd.Encoder {
		encoder, _ := zstd.NewWriter(nil,
			zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(2*packFrameBytes))
		return encoder
	})
	packDecoder = sync.OnceValue(func() *zstd.Decoder {
		decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(maxCompressedTar))
		return decoder
	})
)

// frameBuffers holds buffers for a frame's part of a tar.
var frameBuffers = sync.Pool{New: func() any { return new([2 * packFrameBytes]byte) }}

func isCompressedPack(key string) bool { return strings.HasSuffix(key, kinds[CompressedPack].ext) }

// compressTar compresses a tar, which is given in pieces, and reports whether that has at least halved its size.
// With onlyIfHalved, it gives up as soon as that seems unlikely.
func compressTar(pieces [][]byte, onlyIfHalved bool) (compressed []byte, halved bool) {
	buffer := frameBuffers.Get().(*[2 * packFrameBytes]byte)
	defer frameBuffers.Put(buffer)

	var entries []byte
	size := 0
	content := buffer[:0]
	for i, piece := range pieces {
		for len(piece) > 0 {
			n := min(len(piece), packFrameBytes-len(content))
			content = append(content, piece[:n]...)
			piece = piece[n:]
			isLast := i == len(pieces)-1 && len(piece) == 0
			if len(content) < packFrameBytes && !isLast {
				continue
			}

			start := len(compressed)
			compressed = packEncoder().EncodeAll(content, compressed)
			entries = binary.LittleEndian.AppendUint32(entries, uint32(len(compressed)-start))
			entries = binary.LittleEndian.AppendUint32(entries, uint32(len(content)))
			size += len(content)
			content = content[:0]
			if onlyIfHalved && size >= trialBytes && 2*len(compressed) > size {
				return nil, false
			}
		}
	}

	compressed = appendSeekTable(compressed, entries)
	return compressed, 2*len(compressed) <= size
}

func appendSeekTable(b, entries []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, skippableMagic)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(entries)+tableFooter))
	b = append(b, entries...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(entries)/tableEntry))
	b = append(b, 0)
	return binary.LittleEndian.AppendUint32(b, footerMagic)
}

// putCompressed puts the output of compressTar for a tar of size bytes.
func (l *Lake) putCompressed(
	ctx context.Context, epoch uint64, rows int64, compressed []byte, size int64,
) (loop.Object, error) {
	object, err := l.Put(ctx, CompressedPack, epoch, rows, func(out io.Writer) error {
		_, err := out.Write(compressed)
		return err
	})
	if err == nil {
		object.Bytes = size
	}
	return object, err
}

// position is a place between frames, as an offset in the stored file and in the tar.
type position struct{ stored, tar int64 }

// seekTable locates the frames of a compressed pack.
type seekTable struct {
	entries []byte
	end     position // of the last frame
	// lastFrames are the stored bytes before the table that were read along with it.
	lastFrames []byte
}

func readSeekTable(read rangeReader) (t seekTable, err error) {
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

		// The table has no checksum, and a wrong size in the tar would shift the frames that follow.
		if t.end.tar%packFrameBytes != 0 || next.tar <= t.end.tar || next.tar > t.end.tar+packFrameBytes {
			return t, errUndecodable
		}
		t.end = next
	}
	if t.end.stored > 2*maxCompressedTar {
		return t, errUndecodable
	}
	return t, nil
}

// after returns the end of the frame that begins at p and has an entry of the seek table.
func (p position) after(entry []byte) position {
	return position{
		stored: p.stored + int64(binary.LittleEndian.Uint32(entry)),
		tar:    p.tar + int64(binary.LittleEndian.Uint32(entry[4:])),
	}
}

// span returns the bounds of the frames that hold a range of the tar.
func (t *seekTable) span(offset, length int64) (from, to position) {
	for entry := range slices.Chunk(t.entries, tableEntry) {
		if to.tar >= offset+length {
			break
		}
		to = to.after(entry)
		if to.tar <= offset {
			from = to
		}
	}
	return from, to
}

// decompressRange reads a range of a compressed pack's tar.
func decompressRange(read rangeReader, offset, length int64) ([]byte, error) {
	table, err := readSeekTable(read)
	if err != nil {
		return nil, err
	}
	return table.decompress(read, offset, length)
}

func (t *seekTable) decompress(read rangeReader, offset, length int64) (_ []byte, err error) {
	if length > t.end.tar-offset {
		return nil, invalid.Errorf("address", "%d bytes from %d of a tar of %d", length, offset, t.end.tar)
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
	content, err := packDecoder().DecodeAll(frames, buffer[:0])
	if err != nil || int64(len(content)) != to.tar-from.tar {
		return nil, errUndecodable
	}
	return slices.Clone(content[offset-from.tar:][:length]), nil
}

// tarSize returns the size of a compressed pack's tar. It decodes the last frame, to confirm the table.
func (l *Lake) tarSize(ctx context.Context, key string) (size int64, err error) {
	err = l.store.readRanges(ctx, loop.Address{Key: key, Length: maxTable}, func(read rangeReader) error {
		table, err := readSeekTable(read)
		if err != nil {
			return err
		}
		size = table.end.tar
		_, err = table.decompress(read, max(0, size-1), 1)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("lake: read the size of %s: %w", key, err)
	}
	return size, nil
}
