package inspect

import (
	"strings"
	"testing"
)

func TestAnImageVariantHasASizeAndANote(t *testing.T) {
	// The width, the height, 64 bits per sample, and one strip after the directory.
	content := little("II*\x00", uint32(8), uint16(5))
	for _, field := range [][2]uint16{{256, 2}, {257, 1}, {258, 64}, {273, 74}, {279, 16}} {
		content = append(content, little(field[0], uint16(3), uint32(1), uint32(field[1]))...)
	}

	content = append(content, make([]byte, 4+16)...)
	if r, err := Open(folder("a.tif", string(content))); err != nil || r.Attributes["width"] != "2" || r.Thumbnail != nil || !strings.Contains(r.Note, "no thumbnail") {
		t.Errorf("%+v, %v", r, err)
	}
	if _, err := Open(folder("a.tif", string(content[:80]))); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("cut short: %v", err)
	}
}
