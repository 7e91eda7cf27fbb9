//go:build duckdb_arrow && cgo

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

	"hone/loop"
)

// tableFiles returns the file at path or, only if there is none, the files that match path as a glob.
func tableFiles(ctx context.Context, conn *sql.Conn, path string) ([]string, error) {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return nil, &loop.Error{Field: path, Problem: "the path is a directory, not a file", Remedy: "name a file, or a pattern in quotes such as '" + filepath.Join(path, "*.parquet") + "'"}
	case err == nil:
		return []string{path}, nil
	case !strings.ContainsAny(path, "*?["):
		return nil, err
	}
	files, failed := queryAll(ctx, conn, "SELECT file FROM glob("+literal(path)+") ORDER BY file", oneText)
	if failed != nil {
		return nil, plain(failed)
	}
	if len(files) == 0 {
		return nil, err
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

// unsupportedFormats lists, by magic bytes, the formats that users often mistake for readable tables.
var unsupportedFormats = []struct{ start, what, remedy string }{
	{"\xd0\xcf\x11\xe0", "an old Excel workbook (.xls)", "save it as .xlsx, or as CSV UTF-8"},
	{"SQLite format 3", "an SQLite database", "write the table as CSV or Parquet"},
	{"\x93NUMPY", "a NumPy array", "write it with pandas: DataFrame(array).to_parquet(...)"},
	{"\x89HDF", "an HDF5 file", "write it with pandas: read_hdf(...).to_parquet(...)"},
	{"\x80\x03", "a Python pickle", "write it as Parquet: df.to_parquet(...)"},
	{"\x80\x04", "a Python pickle", "write it as Parquet: df.to_parquet(...)"},
	{"\x80\x05", "a Python pickle", "write it as Parquet: df.to_parquet(...)"},
	{"<!DOCTYPE", "a web page", "save the table itself, as CSV"},
	{"<html", "a web page", "save the table itself, as CSV"},
	{"%PDF", "a PDF", "save the table as CSV"},
	{"BZh", "a bzip2 archive", "decompress the file first"},
	{"\xfd7zXZ", "an xz archive", "decompress the file first"},
}

// formatOf detects a file's format by its magic bytes, and falls back on its extension.
func formatOf(name string, head []byte) (string, error) {
	text := bytes.TrimLeft(bytes.TrimPrefix(head, []byte("\xef\xbb\xbf")), " \t\r\n")
	extension := filepath.Ext(bare(name))
	switch {
	case bytes.HasPrefix(head, []byte("PAR1")):
		return formatParquet, nil
	case bytes.HasPrefix(head, []byte("ARROW1")):
		return formatArrowFile, nil
	case bytes.HasPrefix(head, []byte{0xff, 0xff, 0xff, 0xff}):
		return formatArrowStream, nil
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		if extension == ".ods" || extension == ".zip" || extension == ".npz" {
			return "", &loop.Error{Field: name, Problem: "the file is a " + extension + " archive, which cannot be read as a table", Remedy: "save the table as CSV UTF-8, or unpack it first"}
		}
		return formatWorkbook, nil
	case extension == ".parquet" || extension == ".pq":
		return formatParquet, nil // the Parquet reader will report the problem
	case extension == ".arrow" || extension == ".feather" || extension == ".ipc":
		return formatArrowFile, nil
	}
	for _, s := range unsupportedFormats {
		if len(text) >= len(s.start) && strings.EqualFold(string(text[:len(s.start)]), s.start) || bytes.HasPrefix(head, []byte(s.start)) {
			return "", &loop.Error{Field: name, Problem: "the file is " + s.what + ", which cannot be read as a table", Remedy: s.remedy}
		}
	}
	_, wide := detectUTF16(head)
	switch {
	case extension == ".csv" || extension == ".tsv" || extension == ".tab":
		return formatCSV, nil
	case extension == ".json" || extension == ".ndjson" || extension == ".jsonl" || bytes.HasPrefix(text, []byte("{")) || bytes.HasPrefix(text, []byte("[")):
		return formatJSON, nil
	case wide || !bytes.ContainsAny(head, "\x00\x01\x02\x03\x04\x05\x06"):
		return formatCSV, nil
	}
	return "", &loop.Error{Field: name, Problem: "the file is neither text nor in a supported binary format",
		Remedy: "use Parquet, CSV, NDJSON, JSON, Excel (.xlsx) or Arrow IPC"}
}

// bare returns a file name in lower case, without its compression suffix.
func bare(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst")
}

// unpacked reads a file's decompressed contents and tracks progress.
type unpacked struct {
	io.Reader
	file  *os.File
	close func()
	// packed is whether the file is compressed.
	packed bool
	read   int64 // bytes read before decompression
	tell   func(read int64)
}

// unpack opens a file, and decompresses gzip or Zstandard regardless of the file's name. It calls tell with the number
// of bytes read from the file so far.
func unpack(path string, tell func(read int64)) (u *unpacked, err error) {
	u = &unpacked{tell: tell, close: func() {}}
	if u.file, err = os.Open(path); err != nil {
		return nil, err
	}
	u.Reader = progress{u}
	head := make([]byte, 4)
	n, err := u.file.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(fmt.Errorf("read %s: %w", path, err), u.file.Close())
	}
	switch head = head[:n]; {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		z, err := gzip.NewReader(u.Reader)
		if err != nil {
			return nil, errors.Join(&loop.Error{Field: path, Problem: "the gzip data is corrupt: " + err.Error()}, u.file.Close())
		}
		u.Reader, u.packed = z, true
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		z, err := zstd.NewReader(u.Reader, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, errors.Join(&loop.Error{Field: path, Problem: "the Zstandard data is corrupt: " + err.Error()}, u.file.Close())
		}
		u.Reader, u.packed, u.close = z, true, z.Close
	}
	return u, nil
}

// Close implements io.Closer.
func (u *unpacked) Close() error {
	u.close()
	return u.file.Close()
}

// progress reads the underlying file and counts the bytes.
type progress struct{ *unpacked }

// Read implements io.Reader.
func (p progress) Read(b []byte) (int, error) {
	n, err := p.file.Read(b)
	p.read += int64(n)
	if p.tell != nil {
		p.tell(p.read)
	}
	return n, err
}
