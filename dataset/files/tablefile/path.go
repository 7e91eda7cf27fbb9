package tablefile

import (
	"bytes"
	"compress/gzip"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"

	"hone/internal/invalid"
	"hone/internal/sqlfile"
	"hone/internal/usertext"
	"hone/loop"
)

// tableFiles returns the file at path or, only if there is none, the files that match path as a glob.
func tableFiles(ctx context.Context, conn *sql.Conn, path string) ([]string, error) {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return nil, invalid.Errorf(path, "the path is a directory, not a file").
			WithRemedy("name a file, or a pattern in quotes such as '%s'", filepath.Join(path, "*.parquet"))
	case err == nil:
		return []string{path}, nil
	case !strings.ContainsAny(path, "*?["):
		return nil, err
	}

	files, globErr := sqlfile.Scan[string](conn.QueryContext(ctx, queries.Text("matchingFiles", path)))
	if globErr != nil {
		return nil, cleanDuckError(globErr)
	}
	if len(files) == 0 {
		return nil, err // from os.Stat
	}
	return files, nil
}

// The formats of a table's file.
const (
	formatParquet     = "Parquet"
	formatCSV         = "CSV"
	formatJSON        = "JSON"
	formatWorkbook    = "Excel"
	formatArrowFile   = "Arrow"
	formatArrowStream = "Arrow stream"
)

// A pickle has one signature for each version of its protocol.
const (
	pickle       = "a Python pickle"
	pickleRemedy = "write it as Parquet: df.to_parquet(...)"
)

// unsupportedFormats lists, by magic bytes, the formats that users often mistake for readable tables.
var unsupportedFormats = []struct{ magic, description, remedy string }{
	{"\xd0\xcf\x11\xe0", "an old Excel workbook (.xls)", "save it as .xlsx, or as CSV UTF-8"},
	{"SQLite format 3", "an SQLite database", "write the table as CSV or Parquet"},
	{"\x93NUMPY", "a NumPy array", "write it with pandas: DataFrame(array).to_parquet(...)"},
	{"\x89HDF", "an HDF5 file", "write it with pandas: read_hdf(...).to_parquet(...)"},
	{"\x80\x03", pickle, pickleRemedy},
	{"\x80\x04", pickle, pickleRemedy},
	{"\x80\x05", pickle, pickleRemedy},
	{"<!DOCTYPE", "a web page", "save the table itself, as CSV"},
	{"<html", "a web page", "save the table itself, as CSV"},
	{"%PDF", "a PDF", "save the table as CSV"},
	{"BZh", "a bzip2 archive", "decompress the file first"},
	{"\xfd7zXZ", "an xz archive", "decompress the file first"},
}

// formatOf detects a file's format by the magic bytes in head, its first bytes, and falls back on its extension.
func formatOf(name string, head []byte) (string, error) {
	start := string(head)
	decoded, _ := usertext.Decode(head) // reading the whole file reports a wrong encoding
	text := strings.TrimLeft(string(decoded), " \t\r\n")

	extension := filepath.Ext(uncompressedName(name))
	switch {
	case strings.HasPrefix(start, "PAR1"):
		return formatParquet, nil
	case strings.HasPrefix(start, "ARROW1"):
		return formatArrowFile, nil
	case strings.HasPrefix(start, "\xff\xff\xff\xff"):
		return formatArrowStream, nil
	case strings.HasPrefix(start, "PK\x03\x04"): // a ZIP archive, which is also the container of .xlsx
		if extension == ".ods" || extension == ".zip" || extension == ".npz" {
			return "", invalid.Errorf(name, "the file is a %s archive, which cannot be read as a table", extension).
				WithRemedy("save the table as CSV UTF-8, or unpack it first")
		}
		return formatWorkbook, nil
	case extension == ".parquet" || extension == ".pq":
		return formatParquet, nil // the Parquet reader will report the problem
	case extension == ".arrow" || extension == ".feather" || extension == ".ipc":
		return formatArrowFile, nil
	}

	for _, s := range unsupportedFormats {
		// A signature in text, such as <html, may follow white space and have any case.
		if (len(text) >= len(s.magic) && strings.EqualFold(text[:len(s.magic)], s.magic)) ||
			strings.HasPrefix(start, s.magic) {
			return "", &loop.Error{
				Field:   name,
				Problem: "the file is " + s.description + ", which cannot be read as a table",
				Remedy:  s.remedy,
			}
		}
	}

	// The file is text, unless it has control characters. Zero bytes may be UTF-16, for which the reader has a remedy.
	switch {
	case extension == ".csv" || extension == ".tsv" || extension == ".tab":
		return formatCSV, nil
	case extension == ".json" || extension == ".ndjson" || extension == ".jsonl" || strings.IndexAny(text, "{[") == 0:
		return formatJSON, nil
	case !strings.ContainsAny(text, "\x01\x02\x03\x04\x05\x06"):
		return formatCSV, nil
	}
	return "", invalid.Errorf(name, "the file is neither text nor in a supported binary format").
		WithRemedy("use Parquet, CSV, NDJSON, JSON, Excel (.xlsx) or Arrow IPC")
}

// uncompressedName returns a file name in lower case, without its compression suffix.
func uncompressedName(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst")
}

// decompressor reads a file's decompressed contents and tracks progress.
type decompressor struct {
	io.Reader
	file       *os.File
	close      func()
	read       int64 // bytes read before decompression
	onProgress func(read int64)
}

// openDecompressed opens a file, and decompresses gzip or Zstandard regardless of the file's name. It calls onProgress
// with the number of bytes read from the file so far.
func openDecompressed(path string, onProgress func(read int64)) (u *decompressor, err error) {
	u = &decompressor{onProgress: onProgress, close: func() {}}
	u.file, err = os.Open(path)
	if err != nil {
		return nil, err
	}

	u.Reader = progressReader{u}
	head := make([]byte, 4)
	n, err := u.file.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(fmt.Errorf("read %s: %w", path, err), u.file.Close())
	}

	head = head[:n]
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}): // gzip's magic bytes
		z, err := gzip.NewReader(u.Reader)
		if err != nil {
			return nil, errors.Join(invalid.Errorf(path, "the gzip data is corrupt: %s", err), u.file.Close())
		}
		u.Reader = z
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}): // Zstandard's
		z, err := zstd.NewReader(u.Reader, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, errors.Join(invalid.Errorf(path, "the Zstandard data is corrupt: %s", err), u.file.Close())
		}
		u.Reader = z
		u.close = z.Close
	}

	return u, nil
}

// Close implements io.Closer.
func (u *decompressor) Close() error {
	u.close()
	return u.file.Close()
}

// progressReader reads the underlying file and counts the bytes.
type progressReader struct{ *decompressor }

// Read implements io.Reader.
func (p progressReader) Read(b []byte) (int, error) {
	n, err := p.file.Read(b)
	p.read += int64(n)
	if p.onProgress != nil {
		p.onProgress(p.read)
	}
	return n, err
}
