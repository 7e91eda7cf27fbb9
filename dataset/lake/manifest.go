package lake

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"math"
	"strconv"
	"strings"

	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// A manifest lists the samples of a dataset version. Where their bytes lie is in a separate address object
// (address.go).
//
// A manifest is canonical NDJSON: a header line, then one line per sample, sorted by (split, round, component, index),
// with splits in the order of their domains. Numbers are formatted as by encoding/json: floats use the shortest
// representation that round-trips. A manifest contains no time, key or worker, so equal content has equal bytes (C26).

// ManifestHeader is the first line of a manifest.
type ManifestHeader struct {
	// Hone is the format, ManifestFormat.
	Hone string `json:"hone"`
	// Name is the dataset's name, as given by the publisher.
	Name string `json:"name"`
	Rows int64  `json:"rows"`
}

// The formats of a manifest and of its address object.
const (
	ManifestFormat = "manifest/1"
	AddressFormat  = "addresses/1"
)

// maxLine bounds a line of a manifest or address object.
const maxLine = 1 << 12

// A manifest and its addresses are compressed from minCompressedRows stored rows on, in frames of manifestFrameBytes.
const (
	minCompressedRows  = 4096
	manifestFrameBytes = 128 << 10
)

// WriteManifest stores a manifest and its address object. The returned manifest has the digest and size of its
// uncompressed content. The samples must be sorted, have no duplicate (split, round,
// component, index), and number exactly rows (I2), so a sequence cut short by a failing source stores nothing. Rows are
// streamed, and nothing is stored unless all of them could be written.
func (l *Lake) WriteManifest(
	ctx context.Context, epoch uint64, name string, rows int64, samples iter.Seq2[loop.ManifestRow, loop.Address],
) (manifest, addresses loop.Object, err error) {
	content := &contentHash{sum: sha256.New()}
	write := func(lines, addressOut io.Writer) error {
		lines = io.MultiWriter(lines, content)
		addresses, err := newAddressWriter(addressOut, rows)
		if err := errors.Join(err, writeHeader(lines, ManifestHeader{ManifestFormat, name, rows})); err != nil {
			return err
		}
		return writeRows(lines, rows, samples, addresses.write)
	}

	manifest, addresses, err = l.putManifest(ctx, epoch, name, rows, rows, Manifest, Addresses, write)
	if err == nil {
		content.describe(&manifest)
	}
	return manifest, addresses, err
}

// putManifest stores the two objects that write writes: a manifest's lines and its addresses. The kinds say whether
// they are whole or deltas (delta.go). Each is written to a draft, a temporary file that is committed or discarded.
// storedRows leaves out the rows that a delta copies.
func (l *Lake) putManifest(
	ctx context.Context,
	epoch uint64,
	name string,
	rows, storedRows int64,
	linesKind, addressKind Kind,
	write func(lines, addressOut io.Writer) error,
) (manifest, addresses loop.Object, err error) {
	fail := func(err error) (loop.Object, loop.Object, error) {
		return loop.Object{}, loop.Object{}, fmt.Errorf("lake: write manifest %s: %w", name, err)
	}
	if !sample.ValidName(name) {
		return fail(invalid.NotAName("name", name))
	}

	lines, err := l.draft(ctx)
	if err != nil {
		return fail(err)
	}
	addressOut, err := l.draft(ctx)
	if err != nil {
		lines.discard()
		return fail(err)
	}

	// A draft with a crc also caches that checksum.
	lines.crc = crc32.NewIEEE()
	addressOut.crc = crc32.NewIEEE()
	if storedRows >= minCompressedRows {
		lines.compressed = true
		addressOut.compressed = true
		write = compressing(write)
	}
	if err := write(lines, addressOut); err != nil {
		lines.discard()
		addressOut.discard()
		return fail(err)
	}

	// Store the addresses first, so that any manifest that exists is usable.
	addresses, err = addressOut.commit(addressKind, epoch, rows)
	if err != nil {
		lines.discard()
		return fail(err)
	}

	manifest, err = lines.commit(linesKind, epoch, rows)
	if err != nil {
		return fail(err)
	}
	return manifest, addresses, nil
}

// compressing returns a function that writes both objects compressed.
func compressing(write func(lines, addressOut io.Writer) error) func(lines, addressOut io.Writer) error {
	return func(lines, addressOut io.Writer) error {
		lineFrames := &frameWriter{out: lines, frameBytes: manifestFrameBytes}
		addressFrames := &frameWriter{out: addressOut, frameBytes: manifestFrameBytes}
		if err := write(lineFrames, addressFrames); err != nil {
			return err
		}
		return errors.Join(lineFrames.Close(), addressFrames.Close())
	}
}

// writeRows validates the samples, writes their lines, and passes each sample's address to onAddress.
func writeRows(
	manifest io.Writer,
	rows int64,
	samples iter.Seq2[loop.ManifestRow, loop.Address],
	onAddress func(loop.Address) error,
) error {
	var line []byte
	var previous loop.ManifestRow
	written := int64(0)
	for row, address := range samples {
		if err := checkManifestRow(row, previous, written == 0); err != nil {
			return fmt.Errorf("row %d: %w", written, err)
		}

		previous = row
		line = appendManifestRow(line[:0], row)
		if _, err := manifest.Write(line); err != nil {
			return err
		}
		if err := onAddress(address); err != nil {
			return fmt.Errorf("row %d: %w", written, err)
		}
		written++
	}

	if written != rows {
		return invalid.Errorf("rows", "expected %d rows, got %d", rows, written)
	}
	return nil
}

func writeHeader(w io.Writer, header any) error {
	b, err := json.Marshal(header)
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// checkManifestRow validates a row, and unless it is the first, that it follows the previous one.
func checkManifestRow(r, previous loop.ManifestRow, isFirst bool) error {
	if err := checkName(r.Name); err != nil {
		return err
	}

	switch {
	case r.Split != r.Name.Domain.String():
		return invalid.Errorf("split", "%q, but the sample is of domain %q", r.Split, r.Name.Domain)
	case !(r.Weight > 0) || math.IsInf(r.Weight, 0): // also rejects NaN
		return invalid.Errorf("importance_weight", "%v is not an importance weight", r.Weight)
	case r.Digest.IsZero():
		return invalid.Errorf("digest", "there is none")
	case !isFirst && compareNames(previous.Name, r.Name) >= 0:
		return invalid.Errorf("index", "%s is out of order after %s", r.Name.Key(), previous.Name.Key()).
			WithRemedy("rows ascend by split, round, component and index, each once")
	}
	return nil
}

// compareNames orders samples as manifests do. Attempts of one index are equal:
// only one of them can be committed.
func compareNames(a, b loop.Name) int {
	return cmp.Or(cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Round, b.Round),
		cmp.Compare(a.Component, b.Component), cmp.Compare(a.Index, b.Index))
}

// appendManifestRow writes an api.ManifestRow as encoding/json would, but faster.
func appendManifestRow(b []byte, r loop.ManifestRow) []byte {
	b = append(b, `{"round":`...)
	b = strconv.AppendInt(b, int64(r.Name.Round), 10)
	b = append(b, `,"component":`...)
	b = strconv.AppendInt(b, int64(r.Name.Component), 10)
	b = append(b, `,"index":`...)
	b = strconv.AppendUint(b, r.Name.Index, 10)
	b = append(b, `,"attempt":`...)
	b = strconv.AppendInt(b, int64(r.Name.Attempt), 10)
	b = append(b, `,"digest":"sha256:`...)
	b = hex.AppendEncode(b, r.Digest[:])

	b = append(b, `","importance_weight":`...)
	if r.Weight >= 1e-6 && r.Weight < 1e21 { // encoding/json uses no exponent
		b = strconv.AppendFloat(b, r.Weight, 'f', -1, 64)
	} else {
		weight, _ := json.Marshal(r.Weight) // checkManifestRow has rejected what JSON cannot hold
		b = append(b, weight...)
	}

	b = append(b, `,"split":"`...)
	b = append(b, r.Split...)
	return append(b, "\"}\n"...)
}

// parseManifestRow parses a canonical line, several times as fast as encoding/json. It does not validate the row.
func parseManifestRow(line []byte) (r loop.ManifestRow, _ error) {
	rest := strings.TrimSuffix(string(line), "}\n")

	// nextValue consumes the next field, which has the given key. No value contains a comma.
	nextValue := func(key string) (text string) {
		text, rest, _ = strings.Cut(rest, ",")
		return strings.Trim(strings.TrimPrefix(text, key), `"`)
	}

	var errs [6]error
	r.Name.Round, errs[0] = strconv.Atoi(nextValue(`{"round":`))
	r.Name.Component, errs[1] = strconv.Atoi(nextValue(`"component":`))
	r.Name.Index, errs[2] = strconv.ParseUint(nextValue(`"index":`), 10, 64)
	r.Name.Attempt, errs[3] = strconv.Atoi(nextValue(`"attempt":`))
	r.Digest, errs[4] = sample.ParseDigest(nextValue(`"digest":`))
	r.Weight, errs[5] = strconv.ParseFloat(nextValue(`"importance_weight":`), 64)
	if errors.Join(errs[:]...) != nil {
		return loop.ManifestRow{}, errNotCanonical
	}

	r.Name.Domain, _ = sample.ParseDomain(nextValue(`"split":`))
	r.Split = r.Name.Domain.String()
	return r, nil
}

var errNotCanonical error = invalid.Errorf("line", "it is not in canonical form")

// readLine reads one line, including its newline, into memory that the next call reuses.
func readLine(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull) || len(line) > maxLine:
		return nil, invalid.Errorf("line", "longer than %d bytes", maxLine)
	case errors.Is(err, io.EOF):
		return nil, io.ErrUnexpectedEOF
	}
	return line, err
}

// readHeader reads a header line and demands its canonical form.
func readHeader(in *bufio.Reader, header any) error {
	line, err := readLine(in)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(line, header); err != nil {
		return &loop.Error{Field: "header", Problem: err.Error()}
	}

	canonical, err := json.Marshal(header)
	if err != nil || string(canonical)+"\n" != string(line) {
		return errNotCanonical
	}
	return nil
}
