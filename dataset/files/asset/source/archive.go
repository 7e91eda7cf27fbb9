package source

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"hone/internal/humanize"
	"hone/loop"
)

// These limits stop an archive that would fill the disk (a bomb). It may unpack to maxRatio times its size, or to
// minLimit bytes if that is more. Each entry counts as at least entryBytes, which also bounds the number of entries.
const (
	maxRatio   = 100
	minLimit   = 256 << 20
	entryBytes = 4096
)

// IsArchive reports whether a file's name is that of an archive.
func IsArchive(name string) bool {
	return slices.ContainsFunc([]string{".zip", ".tar", ".tar.gz", ".tgz"}, func(ext string) bool {
		return strings.HasSuffix(strings.ToLower(name), ext)
	})
}

// unpacker unpacks one archive into dir. remaining is the part of limit that is still unused, in bytes.
type unpacker struct {
	ctx              context.Context
	dir              string
	limit, remaining int64
}

// Unpack writes the files of a ZIP or tar archive into an empty directory.
func Unpack(ctx context.Context, archive, dir string) error {
	file, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return err
	}

	limit := max(minLimit, maxRatio*info.Size())
	u := &unpacker{ctx: ctx, dir: dir, limit: limit, remaining: limit}
	if strings.EqualFold(filepath.Ext(archive), ".zip") {
		err = u.zip(file, info.Size())
	} else {
		err = u.tar(file, !strings.EqualFold(filepath.Ext(archive), ".tar"))
	}
	if err != nil {
		return fmt.Errorf("unpack %s: %w; nothing was imported", archive, err)
	}
	return nil
}

func (u *unpacker) zip(file io.ReaderAt, size int64) error {
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return err
	}

	const encryptedFlag = 1

	// The reader enforces the declared sizes, so a bomb is rejected before anything is written.
	for _, f := range archive.File {
		f.Name = zipName(f)
		readable := f.Flags&encryptedFlag == 0 && (f.Method == zip.Store || f.Method == zip.Deflate)
		if !readable && !skipped(f.Name, f.Mode()) {
			return fmt.Errorf(
				"its entry %.200q is encrypted, or compressed by another method than Deflate: unpack it yourself and import the folder",
				f.Name)
		}
		// The cap keeps a forged size from becoming negative as an int64.
		if err := u.checkEntry(f.Name, f.Mode(), int64(min(f.UncompressedSize64, 1<<62))); err != nil {
			return err
		}
	}

	for _, f := range archive.File {
		if skipped(f.Name, f.Mode()) {
			continue
		}
		content, err := f.Open()
		if err == nil {
			err = errors.Join(u.write(f.Name, content), content.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// zipName returns an entry's name in UTF-8, with slashes. Windows writes names in a code page that the archive does not
// declare. Some tools add Info-ZIP's field with the Unicode name; without it, the format prescribes code page 437.
func zipName(f *zip.File) string {
	const unicodePath = 0x7075
	name := f.Name
	if !utf8.ValidString(name) { // macOS writes UTF-8 without declaring it
		name, _ = charmap.CodePage437.NewDecoder().String(name) // every byte has a character
	}

	// An extra field has a 2-byte ID and a 2-byte length. The Unicode path field continues with a version byte, the
	// CRC-32 of the name that it replaces, and the new name from byte 9. A stale field has the wrong CRC.
	for extra := f.Extra; len(extra) >= 4; {
		end := min(4+int(binary.LittleEndian.Uint16(extra[2:])), len(extra))
		if binary.LittleEndian.Uint16(extra) == unicodePath && end > 9 &&
			binary.LittleEndian.Uint32(extra[5:]) == crc32.ChecksumIEEE([]byte(f.Name)) {
			name = string(extra[9:end])
		}
		extra = extra[end:]
	}
	return strings.ReplaceAll(name, `\`, "/")
}

// skipped reports whether an entry is not written: a folder, or the metadata that the macOS Finder adds to a folder.
func skipped(name string, mode fs.FileMode) bool {
	return mode.IsDir() || strings.HasSuffix(name, "Icon\r") || slices.Contains(strings.Split(name, "/"), "__MACOSX")
}

func (u *unpacker) tar(file io.Reader, compressed bool) (err error) {
	if compressed {
		file, err = gzip.NewReader(file)
		if err != nil {
			return err
		}
	}

	archive := tar.NewReader(file)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		// The mode does not reveal these two types. Give them one that checkEntry skips or rejects, respectively.
		mode := header.FileInfo().Mode()
		switch header.Typeflag {
		case tar.TypeXGlobalHeader:
			mode = fs.ModeDir // it has no file
		case tar.TypeLink:
			mode = fs.ModeSymlink
		}

		err = u.checkEntry(header.Name, mode, header.Size)
		if err == nil && !skipped(header.Name, mode) {
			err = u.write(header.Name, archive)
		}
		if err != nil {
			return err
		}
	}
}

func entryPath(name string) string { return path.Clean(strings.ReplaceAll(name, `\`, "/")) }

// checkEntry validates an entry, and counts its size against the limit.
func (u *unpacker) checkEntry(name string, mode fs.FileMode, size int64) error {
	u.remaining -= max(size, entryBytes)
	written := !skipped(name, mode)
	switch {
	case written && !loop.ValidAssetPath(entryPath(name)):
		return fmt.Errorf("its entry %.200q lies outside the archive, or has an unusable name", name)
	case written && !mode.IsRegular():
		return fmt.Errorf("its entry %.200q is a link or a device: pack the files themselves", name)
	case u.remaining < 0:
		return fmt.Errorf(
			"it unpacks to more than %s, over %d times its size: if you trust it, unpack it yourself and import the folder",
			humanize.Size(u.limit), maxRatio)
	}
	return u.ctx.Err()
}

func (u *unpacker) write(name string, content io.Reader) error {
	if err := u.ctx.Err(); err != nil {
		return err
	}

	to := filepath.Join(u.dir, filepath.FromSlash(entryPath(name)))
	if err := os.MkdirAll(filepath.Dir(to), 0o750); err != nil {
		return err
	}
	file, err := os.Create(to)
	if err != nil {
		return err
	}

	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
