package source

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnpackArchivesOfDesktops(t *testing.T) {
	unicodePath := func(stored, name string) []byte {
		return append(binary.LittleEndian.AppendUint32([]byte{0x75, 0x70, byte(5 + len(name)), 0, 1}, crc32.ChecksumIEEE([]byte(stored))), name...)
	}
	for want, entries := range map[string][]zip.FileHeader{
		"año/ß.png":  {{Name: "a\xa4o\\"}, {Name: "a\xa4o\\\xe1.png"}},
		"表.png":      {{Name: "\x95\\.png", Extra: unicodePath("\x95\\.png", "表.png")}}, // Shift JIS, whose second byte is a backslash
		"new.png":    {{Name: "new.png", Extra: unicodePath("renamed.png", "stale.png")}},
		"café/a.png": {{Name: "/"}, {Name: "café/a.png", NonUTF8: true}, {Name: "café/Icon\r"}, {Name: "__MACOSX/café/._Icon\r"}},
		"encrypted":  {{Name: "a.png", Flags: 1}},
		"Deflate":    {{Name: "a.png", Method: 9}},
		"outside":    {{Name: "a.png", Extra: unicodePath("a.png", "../a.png")}},
	} {
		var b bytes.Buffer
		out := zip.NewWriter(&b)
		for _, entry := range entries {
			if _, err := out.CreateRaw(&entry); err != nil {
				t.Fatal(err)
			}
		}

		archive, into := filepath.Join(t.TempDir(), "a.zip"), t.TempDir()
		if err := errors.Join(out.Close(), os.WriteFile(archive, b.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}

		failure := Unpack(t.Context(), archive, into)
		var got []string
		err := fs.WalkDir(os.DirFS(into), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				got = append(got, name)
			}
			return err
		})
		if err != nil || failure == nil && strings.Join(got, " ") != want || failure != nil && (strings.HasSuffix(want, ".png") || !strings.Contains(failure.Error(), want)) {
			t.Errorf("%q, %v, %v; want %s", got, failure, err, want)
		}
	}
}
