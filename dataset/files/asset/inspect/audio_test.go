package inspect

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/mewkiz/flac"
	"github.com/mewkiz/flac/frame"
	"github.com/mewkiz/flac/meta"
)

// flacOf encodes half a second. Its header declares that many frames, or 0 as if it was written to a pipe.
func flacOf(t *testing.T, declared uint64) string {
	var b bytes.Buffer
	out, err := flac.NewEncoder(&b, &meta.StreamInfo{BlockSizeMin: 4000, BlockSizeMax: 4000, SampleRate: 8000, NChannels: 1, BitsPerSample: 16, NSamples: declared})
	if err == nil {
		err = out.WriteFrame(&frame.Frame{
			Header:    frame.Header{HasFixedBlockSize: true, BlockSize: 4000, SampleRate: 8000, BitsPerSample: 16},
			Subframes: []*frame.Subframe{{SubHeader: frame.SubHeader{Pred: frame.PredVerbatim}, Samples: make([]int32, 4000), NSamples: 4000}},
		})
	}

	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestAudioVariants(t *testing.T) {
	format := string(little("fmt ", uint32(16), uint16(1), uint16(1), uint32(8), uint32(16), uint16(2), uint16(16)))
	wav := func(kind string, total uint32, chunks string, size uint32) string {
		return string(little(kind, total, "WAVE", chunks, "data", size, "12345678"))
	}

	rifx := []byte("RIFX\x00\x00\x00\x2cWAVEfmt \x00\x00\x00\x10")
	rifx, _ = binary.Append(rifx, binary.BigEndian, []uint16{1, 1, 0, 8, 0, 16, 2, 16})
	ds64 := func(size uint64) string { return string(little("ds64", uint32(28), size+72, size, size/2, uint32(0))) }
	const unknown = 1<<32 - 1
	for name, x := range map[string]struct{ content, want string }{
		"arecord's pipe.wav":    {wav("RIFF", 1<<31+36, format, 1<<31), "0.5"},
		"whole blocks.wav":      {wav("RIFF", 0x7ffff020, format, 0x7fffeffc), "0.5"},
		"sizes of zero.wav":     {wav("RIFF", 0, format, 0), "0.5"},
		"big-endian.wav":        {string(rifx) + "data\x00\x00\x00\x0812345678", "0.5"},
		"tags after BW64.wav":   {wav("BW64", unknown, ds64(8)+format, unknown) + "LIST\x00\x00\x00\x00", "0.5"},
		"RF64 to a pipe.wav":    {wav("RF64", unknown, ds64(0)+format, unknown), "0.5"},
		"compressed.wav":        {wav("RIFF", 56, string(little("fmt ", uint32(20), uint16(17), uint16(1), uint32(8), uint32(16), []uint16{4, 4, 2, 8})), 8), "2"},
		"wrong block size.wav":  {wav("RIFF", 44, string(little("fmt ", uint32(16), uint16(1), uint16(2), uint32(8), uint32(8), []uint16{1, 16})), 8), "0.25"},
		"short.wav":             {wav("RIFF", 136, format, 100), "cut short"},
		"short RF64.wav":        {wav("RF64", unknown, ds64(100)+format, unknown), "cut short"},
		"APE tag.flac":          {flacOf(t, 4000) + "APETAGEX" + strings.Repeat("\x00", 24), "0.5"},
		"ID3v2 and ID3v1.flac":  {"ID3\x03\x00\x00\x00\x00\x00\x02\x00\x00" + flacOf(t, 4000) + "TAG" + strings.Repeat(" ", 125), "0.5"},
		"pipe, then a tag.flac": {flacOf(t, 0) + "TAG" + strings.Repeat(" ", 125), "0.5"},
		"short.flac":            {flacOf(t, 8000) + "TAG" + strings.Repeat(" ", 125), "cut short"},
	} {
		if r, err := Open(folder(name, x.content)); err == nil && r.Attributes["seconds"] != x.want || err != nil && !strings.HasSuffix(err.Error(), x.want) {
			t.Errorf("%s: %+v, %v; want %s", name, r, err, x.want)
		}
	}
}
