package imagefile

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
)

// undecoded has whole files of the formats of which only the length is checked.
var undecoded = map[string][]byte{
	"pgm":  []byte("P5\n# camera 2\n4 4\n4095\n" + strings.Repeat("ab", 16)),
	"ppm":  []byte("P6 4 4 255\n" + strings.Repeat("rgb", 16)),
	"j2k":  []byte("\xff\x4f\xff\x51" + strings.Repeat("data", 10) + "\xff\xd9"),
	"heic": []byte("\x00\x00\x00\x0cftypheic\x00\x00\x00\x08meta\x00\x00\x00\x18mdat0123456789abcdef"),
}

func TestVerifyRejectsAFileThatEndsEarly(t *testing.T) {
	for _, files := range []map[string][]byte{ordinary(t), undecoded} {
		for format, whole := range files {
			if err := Verify(whole); err != nil {
				t.Errorf("%s: a whole file %v", format, err)
			}
			for _, length := range []int{0, 1, 12, 20, len(whole) / 2, len(whole) * 9 / 10} {
				if Verify(whole[:length]) == nil {
					t.Errorf("%s: %d of %d bytes count as whole", format, length, len(whole))
				}
			}
		}
	}
}

func TestVerifyFindsAGapThatDamageMisses(t *testing.T) {
	whole := plainJPEG(t)
	withGap := slices.Concat(whole[:len(whole)/2], whole[len(whole)*9/10:])

	if Damage(withGap) != nil || Verify(withGap) == nil {
		t.Errorf("Damage returns %v, and Verify %v", Damage(withGap), Verify(withGap))
	}
}

func TestVerifyFindsReservedSpace(t *testing.T) {
	header := "\x00\x00\x00\x0cftypavif\x00\x00\x04\x08mdat"
	data := strings.Repeat("x", 512)

	if Verify([]byte(header+data+data)) != nil || Verify([]byte(header+data+strings.Repeat("\x00", 512))) == nil {
		t.Error("Verify does not tell the whole file from one that is half filled")
	}
}

func TestVerifyTellsAnUnknownFormatFromDamage(t *testing.T) {
	if err := Verify([]byte("<html>404</html>")); !errors.Is(err, ErrUnknownFormat) {
		t.Errorf("got %v", err)
	}
}

func TestAJPEGWithoutHuffmanTablesHasTheStandardOnes(t *testing.T) {
	whole := plainJPEG(t)
	frame := bytes.Replace(whole, standardTables(), nil, 1)
	want, _ := Decode(whole, 1<<20)

	got, err := Decode(frame, 1<<20)

	if err != nil || len(frame) == len(whole) {
		t.Fatalf("%d of %d bytes: %v", len(frame), len(whole), err)
	}
	for i := range 40 {
		if got.At(i, i) != want.At(i, i) {
			t.Fatalf("the pixel %d, %[1]d differs", i)
		}
	}
}

func TestAJPEGWithRestartsAndAScanForEachComponentIsAVariant(t *testing.T) {
	// A grey image of 32 x 16 pixels, sampled 4:2:0, with a restart marker after each block.
	scan := func(component, tables, block byte, blocks int) []byte {
		data := []byte{0xff, markerScan, 0, 8, 1, component, tables, 0, 63, 0, block}
		for i := range blocks - 1 {
			data = append(data, 0xff, markerFirstRestart+byte(i), block)
		}
		return data
	}
	file := slices.Concat(
		[]byte(startOfImage+"\xff\xdb\x00\x43\x00"+strings.Repeat("\x01", 64)),
		[]byte("\xff\xc0\x00\x11\x08\x00\x10\x00\x20\x03\x01\x22\x00\x02\x11\x00\x03\x11\x00"),
		standardTables(), []byte("\xff\xdd\x00\x04\x00\x01"),
		scan(1, 0x00, 0x2b, 8), scan(2, 0x11, 0x0f, 2), scan(3, 0x11, 0x0f, 2), []byte("\xff\xd9"))

	if _, err := Decode(file, 1<<20); !errors.Is(err, ErrVariant) {
		t.Errorf("got %v", err)
	}
	if Verify(file) != nil || Verify(file[:len(file)-9]) == nil {
		t.Error("Verify does not tell the whole file from a truncated one")
	}
}

func FuzzVerify(f *testing.F) {
	for _, file := range undecoded {
		f.Add(file)
	}
	f.Add(plainJPEG(f))
	f.Fuzz(func(_ *testing.T, file []byte) { _ = Verify(file) })
}
