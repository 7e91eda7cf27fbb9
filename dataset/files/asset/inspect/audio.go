package inspect

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/mewkiz/flac"
)

// recordAudio sets a sound's attributes. frames is its length in samples per channel, and rate its frames per second.
func (f *file) recordAudio(frames, rate, channels int64) error {
	if frames < 1 || rate < 1 {
		return errors.New("it has no sound")
	}
	f.setFloat("seconds", float64(frames)/float64(rate))
	f.setInt("sample_rate", rate)
	f.setInt("channels", channels)
	return nil
}

// waveFormat is the start of a WAV file's "fmt " chunk. A block is one frame of uncompressed samples, or FramesPerBlock
// frames of compressed ones. Bits is the size of a sample.
type waveFormat struct {
	Encoding, Channels                 uint16
	Rate, BytesPerSecond               uint32
	BlockSize, Bits, _, FramesPerBlock uint16
}

// frames returns the number of frames in size bytes of samples. It prefers the block size to the byte rate and to the
// "fact" chunk, which encoders often get wrong.
func (w *waveFormat) frames(size int64) int64 {
	switch w.Encoding {
	case 1, 3, 6, 7, 0xfffe: // PCM, floats, A-law, µ-law, extensible
		bytesPerSample := int64((w.Bits + 7) / 8)
		return size / max(1, int64(w.BlockSize), int64(w.Channels)*bytesPerSample)
	case 2, 0x11, 0x31: // Microsoft and IMA ADPCM, GSM
		return size * int64(w.FramesPerBlock) / max(1, int64(w.BlockSize))
	}

	// For any other encoding, only the byte rate tells the duration.
	return int64(float64(size) * float64(w.Rate) / float64(max(1, w.BytesPerSecond)))
}

// isPlaceholderSize reports whether a size is one that encoders write to a pipe, where they cannot correct it
// afterwards: within 64 KiB below 2 GiB or 4 GiB (bits 16 to 30 are set), or 2 GiB itself.
func isPlaceholderSize(size uint32) bool { return size&0x7fff0000 == 0x7fff0000 || size == 1<<31 }

// openWAV reads the chunks of a RIFF, RIFX (big-endian) or RF64 (over 4 GiB) file up to its samples.
//
// The file starts with 12 bytes: a signature, the size of the rest, and "WAVE". Each chunk that follows has a name and
// a size of 4 bytes each. The chunk "fmt " describes the encoding, and "data" holds the samples. A frame is one sample
// of each channel.
func openWAV(f *file) error {
	in := bufio.NewReader(f.in)
	var header [12]byte
	_, err := io.ReadFull(in, header[:])
	if err != nil || !slices.Contains([]string{"RIFF", "RIFX", "RF64", "BW64"}, string(header[:4])) ||
		string(header[8:]) != "WAVE" {
		return errNoSignature
	}

	var order binary.ByteOrder = binary.LittleEndian
	if header[3] == 'X' {
		order = binary.BigEndian
	}

	var format waveFormat
	var ds64 struct{ File, Samples int64 } // the 64-bit sizes of an RF64 file, in bytes
	for offset := int64(len(header)); ; {
		var chunk struct {
			Name [4]byte
			Size uint32
		}
		if err := binary.Read(in, order, &chunk); err != nil {
			return errors.New("it has no samples")
		}

		offset += 8 // past the name and size: offset is now the position of the chunk's content
		name := string(chunk.Name[:])
		size := int64(chunk.Size)
		riffSize := order.Uint32(header[4:])
		remaining := f.size - offset

		// The size of the samples may be elsewhere or missing. RF64 keeps it in the ds64 chunk. If the encoder never
		// filled it in, leaving zero or a placeholder, the samples extend to the end of the file. Zero is taken for
		// a real size only if the file's own size, riffSize, was filled in and reaches beyond this point.
		leftZero := size == 0 && (int64(riffSize) <= offset || isPlaceholderSize(riffSize))
		leftPlaceholder := isPlaceholderSize(chunk.Size) && size > remaining
		switch {
		case name == "data" && ds64.Samples > 0:
			size = ds64.Samples
		case name == "data" && (leftZero || leftPlaceholder):
			size = remaining
		}

		if size > remaining {
			return errors.New("it is cut short")
		}
		if name == "data" {
			return f.recordAudio(format.frames(size), int64(format.Rate), int64(format.Channels))
		}

		content := io.LimitReader(in, size+size%2) // chunks are padded to an even size

		// A chunk that is too short leaves its fields zero.
		switch name {
		case "fmt ": // zeros stand in for the last two fields, which PCM lacks
			_ = binary.Read(io.MultiReader(content, bytes.NewReader(make([]byte, 4))), order, &format)
		case "ds64":
			_ = binary.Read(content, order, &ds64)
		}
		if _, err := io.Copy(io.Discard, content); err != nil {
			return err
		}
		offset += size + size%2
	}
}

// openFLAC decodes every FLAC frame, which verifies its checksum. Tags may follow the last. A FLAC frame is a block of
// many samples, whereas the variable frames counts samples per channel, as for WAV.
func openFLAC(f *file) error {
	in := bufio.NewReader(f.in) // the library reads from it without a buffer of its own
	stream, err := flac.New(in)
	if err != nil {
		return err
	}

	info := stream.Info
	frames := uint64(0)
	if !slices.Contains([]uint8{8, 12, 16, 20, 24}, info.BitsPerSample) {
		f.Note = "Hone cannot decode FLAC of its bit depth, so its attributes come from its header, and its samples are not checked"
		frames = info.NSamples // skips the loop, provided that the header has a count
	}

	// The header's count is 0 if the file was written to a pipe. Then only the end of the file or a tag ends the loop.
	for frames < info.NSamples || info.NSamples == 0 {
		if next, _ := in.Peek(3); slices.Contains([]string{"", "TAG", "APE", "ID3"}, string(next)) {
			break
		}
		frame, err := stream.ParseNext()
		if err != nil {
			return err
		}
		frames += uint64(frame.BlockSize)
	}

	if frames < info.NSamples {
		return errors.New("it is cut short")
	}
	return f.recordAudio(int64(frames), int64(info.SampleRate), int64(info.NChannels))
}
