package source

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/loop"
)

// An archive may unpack to maxRatio times its size, or else to minRoom bytes. Each entry counts as at least entryBytes.
const (
	maxRatio   = 100
	minRoom    = 256 << 20
	entryBytes = 4096
)

// IsArchive reports whether a file's name is that of an archive.
func IsArchive(name string) bool {
	return slices.ContainsFunc([]string{".zip", ".tar", ".tar.gz", ".tgz"}, func(ext string) bool { return strings.HasSuffix(strings.ToLower(name), ext) })
}

// unpacking is an archive that is being unpacked.
type unpacking struct {
	ctx         context.Context
	dir         string
	limit, room int64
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
	limit := max(minRoom, maxRatio*info.Size())
	u := &unpacking{ctx: ctx, dir: dir, limit: limit, room: limit}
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

func (u *unpacking) zip(file io.ReaderAt, size int64) error {
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return err
	}
	// The reader enforces the declared sizes, so a bomb is rejected before anything is written.
	for _, f := range archive.File {
		if err := u.admit(f.Name, f.Mode(), int64(min(f.UncompressedSize64, 1<<62))); err != nil {
			return err
		}
	}
	for _, f := range archive.File {
		if f.Mode().IsDir() {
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

func (u *unpacking) tar(file io.Reader, compressed bool) (err error) {
	if compressed {
		if file, err = gzip.NewReader(file); err != nil {
			return err
		}
	}
	for archive := tar.NewReader(file); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		mode := h.FileInfo().Mode()
		switch h.Typeflag {
		case tar.TypeXGlobalHeader:
			mode = fs.ModeDir // it has no file
		case tar.TypeLink:
			mode = fs.ModeSymlink
		}
		if err = u.admit(h.Name, mode, h.Size); err == nil && !mode.IsDir() {
			err = u.write(h.Name, archive)
		}
		if err != nil {
			return err
		}
	}
}

func entryPath(name string) string { return path.Clean(strings.ReplaceAll(name, `\`, "/")) }

// admit checks an entry, and reserves its room.
func (u *unpacking) admit(name string, mode fs.FileMode, size int64) error {
	u.room -= max(size, entryBytes)
	switch clean := entryPath(name); {
	case !loop.ValidAssetPath(clean) && (clean != "." || !mode.IsDir()):
		return fmt.Errorf("its entry %.200q lies outside the archive, or has an unusable name", name)
	case !mode.IsRegular() && !mode.IsDir():
		return fmt.Errorf("its entry %.200q is a link or a device: pack the files themselves", name)
	case u.room < 0:
		return fmt.Errorf("it unpacks to more than %s, over %d times its size: if you trust it, unpack it yourself and import the folder", humanize.Size(u.limit), maxRatio)
	}
	return u.ctx.Err()
}

func (u *unpacking) write(name string, content io.Reader) error {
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
