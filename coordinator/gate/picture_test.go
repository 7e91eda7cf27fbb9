package gate

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/jpeg"
	"runtime"
	"slices"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// hollow is a grey PNG of width x height that passes for valid until it is decoded.
func hollow(t testing.TB, width, height uint32) []byte {
	b, data := bomb(t, width, height), append([]byte("IDAT"), make([]byte, width*height/1000)...)
	chunk := binary.BigEndian.AppendUint32(append(binary.BigEndian.AppendUint32(nil, uint32(len(data)-4)), data...), crc32.ChecksumIEEE(data))
	return slices.Concat(b[:len(b)-12], chunk, b[len(b)-12:])
}

// imageGates returns the built-in gates that read image.png and need no parameters, ready to judge.
func imageGates(t *testing.T) []Gate {
	var gates []Gate
	for _, name := range []string{"format", "blank", "labels", "artifacts", "duplicates"} {
		g, err := loadBuiltIn(t, &world(t).Space, name, "")
		if err != nil {
			t.Fatal(err)
		}
		gates = append(gates, g)
	}
	return gates
}

func TestGatesRejectBombsAndTruncatedImagesWithLittleMemory(t *testing.T) {
	large := encode(t, image.NewGray(image.Rect(0, 0, 2000, 2000)))
	for want, content := range map[string][]byte{
		"has 65535 x 65535 pixels":  bomb(t, 65535, 65535),
		"has too little image data": bomb(t, 5000, 5000),
		"too much pixel data":       slices.Concat(bomb(t, 4, 4)[:33], large[33:]),
		"is truncated":              large[:len(large)/2],
	} {
		for _, g := range imageGates(t) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			ok, reason, _ := judge(t, g, picturesOf(content))
			runtime.ReadMemStats(&after)
			if used := after.TotalAlloc - before.TotalAlloc; ok || !strings.HasPrefix(reason, "image.png") || !strings.Contains(reason, want) || used > 2<<20 {
				t.Errorf("%s: accepted %v, %q, after allocating %d bytes; want %q", g.Name(), ok, reason, used, want)
			}
		}
	}
}

func TestLabelsRejectsATruncatedJPEG(t *testing.T) {
	var b bytes.Buffer
	if err := jpeg.Encode(&b, gray(64, func(x, y int) float64 { return float64(x*y%7) / 7 }), nil); err != nil {
		t.Fatal(err)
	}

	// A segment that holds an end marker, as one with a thumbnail does.
	whole := slices.Concat(b.Bytes()[:2], []byte("\xff\xe1\x00\x04\xff\xd9"), b.Bytes()[2:])
	for want, content := range map[string][]byte{"": append(slices.Clone(whole), "trailer"...), "is truncated": whole[:len(whole)-100]} {
		if ok, reason, _ := judge(t, Labels{}, &Sample{Members: []loop.Member{{Ext: "image.jpg", Bytes: content}}}); ok != (want == "") || !strings.Contains(reason, want) {
			t.Errorf("accepted %v, %q; want %q", ok, reason, want)
		}
	}
}

// After format has decoded them, the other gates do not read the pixels of the image and the mask from their files.
func TestImageAndMaskAreDecodedOnce(t *testing.T) {
	s := picturesOf(encode(t, gray(16, func(x, _ int) float64 { return float64(x) / 16 })))
	s.Members = append(s.Members, loop.Member{Ext: "mask.png", Bytes: encode(t, gray(16, flat(0)))})
	for _, g := range imageGates(t) {
		if ok, reason, _ := judge(t, g, s); !ok {
			t.Errorf("%s: %s", g.Name(), reason)
		}
		for _, file := range [][]byte{s.Members[0].Bytes, s.Members[2].Bytes} {
			clear(file[41 : len(file)-12]) // the data and checksum of the chunk IDAT
		}
	}
}

// observer is a gate that passes each sample to a function.
type observer struct {
	name string
	see  func(*Sample)
}

func (o observer) Name() string { return o.name }
func (o observer) Judge(_ context.Context, s *Sample) (bool, string, []loop.Score, error) {
	o.see(s)
	return true, "", nil, nil
}

type slottedObserver struct{ observer }

func (slottedObserver) Slots() int { return 1 }

func TestASampleKeepsItsImageAcrossAProgramOnlyIfItIsNeededAndThereIsRoom(t *testing.T) {
	for _, c := range []struct {
		gates      []string
		full, kept bool
	}{
		{[]string{"format", "program", "blank"}, false, true},
		{[]string{"format", "program", "other", "blank"}, false, true},
		{[]string{"format", "program", "blank"}, true, false},
		{[]string{"format", "blank", "program"}, false, false},
	} {
		lake, kept := newMemoryLake(), false
		see := func(s *Sample) { kept = len(s.decoded) > 0 }
		stage := New(Options{Lake: lake, Gates: append(BuiltIn(), slottedObserver{observer{"program", see}}, slottedObserver{observer{"other", see}})})
		free := stage.parkedMemory.size
		if c.full && stage.parkedMemory.TryAcquire(free) {
			free = 0
		}

		judged := judgeAll(t, stage, lookupOf(world(t), c.gates...), deliver(t, lake, unitOf(sample.Train, 0, 0, 1), members(t, 99)))
		if judged[0].Err != nil || len(judged[0].Samples) != 1 || kept != c.kept {
			t.Errorf("%+v: kept %v, %+v", c, kept, judged[0])
		}
		if !stage.parkedMemory.TryAcquire(free) {
			t.Errorf("%+v: parked memory was not released", c)
		}
	}
}
