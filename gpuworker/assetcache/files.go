package assetcache

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"hone/loop"
)

// blockSize is the disk space that a file or directory takes beyond its bytes, at most.
const blockSize = 4096

// keyOf identifies an asset in the cache. An asset's content is its one file or, if it has several, a tar of them. The
// same content may have been imported under several file names, so the key also covers how it is unpacked.
func keyOf(a *loop.Asset) string {
	file := sha256.Sum256(fmt.Appendf(nil, "%t %s", a.Files > 1, a.File))
	return fmt.Sprintf("%x-%x", a.Digest[:], file[:4])
}

// sizeOf is an upper estimate of an asset's disk usage.
func sizeOf(a *loop.Asset) int64 { return a.Bytes + int64(a.Files+1)*blockSize }

// download fetches an asset into a temporary directory, renames that, and returns its name. The name is KEY.HASH, so
// that a later process can verify the unpacked files by their hash.
func (c *Cache) download(ctx context.Context, key string, a *loop.Asset) (name string, err error) {
	draft, err := os.MkdirTemp(c.dir, "draft-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(draft)

	// Unpack the content while it arrives. Each side closes the pipe when it ends, which unblocks the other.
	content, writer := io.Pipe()
	fetched := make(chan error, 1)
	go func() {
		err := c.fetch(ctx, a.Digest, a.Bytes, writer)
		writer.CloseWithError(err)
		fetched <- err
	}()

	err = unpack(draft, a, content)
	if err == nil {
		_, err = io.Copy(io.Discard, content) // fetch checks the digest only after the last byte
	}

	content.CloseWithError(err)
	if fetchErr := <-fetched; fetchErr != nil {
		err = fetchErr
	}
	if err != nil {
		return "", err
	}

	sum, err := hashFiles(draft)
	if err != nil {
		return "", err
	}
	name = key + "." + sum
	if err := os.Rename(draft, filepath.Join(c.dir, name)); err != nil {
		return "", err
	}
	return name, nil
}

// unpack writes an asset's files. It trusts neither their names nor their sizes.
func unpack(dir string, a *loop.Asset, content io.Reader) error {
	if a.Files == 1 {
		return writeFile(dir, a.File, content)
	}

	archive := tar.NewReader(content)
	files := 0
	remaining := a.Bytes
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			// The archive must have contained the asset's main file.
			_, err := os.Stat(filepath.Join(dir, filepath.FromSlash(a.File)))
			return err
		}
		if err != nil {
			return err
		}

		files++
		remaining -= h.Size
		if h.Typeflag != tar.TypeReg || files > a.Files || remaining < 0 {
			return fmt.Errorf("its entry %q is not a plain file, or exceeds the declared size", h.Name)
		}
		if err := writeFile(dir, h.Name, archive); err != nil {
			return err
		}
	}
}

// writeFile creates a read-only file below dir. It fails if the file exists.
func writeFile(dir, name string, content io.Reader) error {
	if !loop.ValidAssetPath(name) {
		return fmt.Errorf("%q is not a path inside the asset", name)
	}

	path := filepath.Join(dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o444)
	if err != nil {
		return err
	}

	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

// hashFiles hashes the names and bytes of the files in a directory.
func hashFiles(dir string) (string, error) {
	sum := sha256.New()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}

		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()

		n, err := io.Copy(sum, file)
		fmt.Fprintf(sum, "\n%d %s\n", n, path[len(dir):])
		return err
	})

	return fmt.Sprintf("%x", sum.Sum(nil)[:8]), err
}

// diskUse estimates a directory's disk usage, like sizeOf.
func diskUse(dir string) (size int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		size += blockSize
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	return size, err
}
