package lake

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"

	"hone/loop"
)

// A delta stores a manifest or an address object as its difference from another one, the base, which may be a delta
// itself (C26). It is NDJSON: a deltaHeader, then the rows in order. A line {"copy":[first,count]} stands for that many
// rows of the base, counted from 0; copies ascend. Any other line is as in a full object.

// DeltaFormat is the format of deltas.
const DeltaFormat = "delta/1"

type deltaHeader struct {
	Hone string `json:"hone"`
	// Name is the dataset's name, in the delta of a manifest.
	Name string `json:"name,omitempty"`
	// Rows includes the copied rows.
	Rows int64 `json:"rows"`
	// Base is the key of the base.
	Base string `json:"base"`
}

const copyPrefix, copyFormat = `{"copy":`, copyPrefix + "[%d,%d]}\n"

// WriteDelta is like WriteManifest, but stores only what differs from the manifest and the address object with the
// given keys. The returned manifest has the key of its delta, and the digest and size of the full manifest. If a base
// is missing or damaged, WriteDelta stores full objects, and isDelta is false.
func (l *Lake) WriteDelta(ctx context.Context, epoch uint64, baseManifest, baseAddresses, name string, rows int64, samples iter.Seq2[loop.ManifestRow, loop.Address]) (manifest, addresses loop.Object, isDelta bool, err error) {
	open := chain{ctx: ctx, lake: l, verify: true}
	defer open.close()
	var base baseRows
	if _, base.lines, err = open.manifest(baseManifest); err == nil {
		_, base.addresses, err = open.addresses(baseAddresses)
	}
	if errors.Is(err, ErrCorrupt) || errors.Is(err, fs.ErrNotExist) {
		manifest, addresses, err = l.WriteManifest(ctx, epoch, name, rows, samples)
		return manifest, addresses, false, err
	}
	if err != nil {
		return manifest, addresses, false, fmt.Errorf("lake: write manifest %s: %w", name, err)
	}
	full := &draft{ctx: ctx, sum: sha256.New(), out: bufio.NewWriter(io.Discard)} // only hashed and counted
	manifest, addresses, err = l.putManifest(ctx, epoch, name, rows, ManifestDelta, AddressDelta, func(lines, places io.Writer) error {
		err := errors.Join(writeHeader(lines, deltaHeader{DeltaFormat, name, rows, baseManifest}), writeHeader(places, deltaHeader{DeltaFormat, "", rows, baseAddresses}))
		if err != nil {
			return err
		}
		own := &addressWriter{out: places, packs: map[string]int{}}
		sameLines, samePlaces := copies{out: lines}, copies{out: places}
		err = writeRows(full, name, rows, samples, func(row *loop.ManifestRow, line []byte, address loop.Address) error {
			found, err := base.seek(row.Name, line)
			if err != nil {
				return err
			}
			if found && bytes.Equal(base.line, line) {
				err = sameLines.add(base.read - 1)
			} else if err = sameLines.flush(); err == nil {
				_, err = lines.Write(line)
			}
			if err != nil {
				return err
			}
			if found && base.address == address {
				return samePlaces.add(base.read - 1)
			}
			return errors.Join(samePlaces.flush(), own.write(address))
		})
		return errors.Join(err, sameLines.flush(), samePlaces.flush())
	})
	if err != nil {
		return manifest, addresses, false, err
	}
	manifest.Digest, manifest.Bytes = loop.Digest(full.sum.Sum(nil)), full.size
	return manifest, addresses, true, nil
}

// baseRows is a position in the base of a delta that is being written.
type baseRows struct {
	lines     cursor[[]byte]
	addresses cursor[loop.Address]
	// line and address are the last of the rows that were read. pending means that seek has not passed it yet.
	line    []byte
	address loop.Address
	read    int64
	pending bool
}

// seek advances to the base's row for a sample's index, and reports whether there is one. line is the sample's new row.
func (b *baseRows) seek(name loop.Name, line []byte) (found bool, err error) {
	for {
		if !b.pending {
			if b.line, err = b.lines(); errors.Is(err, io.EOF) {
				return false, nil
			} else if err != nil {
				return false, err
			}
			if b.address, err = b.addresses(); err != nil {
				return false, err
			}
			b.read++
		}
		order := 0
		if !bytes.Equal(b.line, line) { // most rows are equal, and parsing is slow
			row, err := parseManifestRow(b.line)
			if err != nil {
				return false, err
			}
			order = compareNames(row.Name, name)
		}
		if b.pending = order > 0; order >= 0 {
			return order == 0, nil
		}
	}
}

// copies coalesces consecutive rows of a base into copy lines.
type copies struct {
	out          io.Writer
	first, count int64
}

func (c *copies) add(row int64) (err error) {
	if c.count == 0 || row != c.first+c.count {
		err, c.first = c.flush(), row
	}
	c.count++
	return err
}

func (c *copies) flush() (err error) {
	if c.count > 0 {
		_, err = fmt.Fprintf(c.out, copyFormat, c.first, c.count)
	}
	c.count = 0
	return err
}

// cursor returns the next row of an object, or io.EOF after the last. A row is valid until the next call.
type cursor[T any] func() (T, error)

// limited ends a cursor after the rows that its object declares.
func limited[T any](rows int64, next cursor[T]) cursor[T] {
	return func() (row T, err error) {
		if rows <= 0 {
			return row, io.EOF
		}
		rows--
		if row, err = next(); err == io.EOF { //nolint:errorlint // a cursor never wraps it
			err = io.ErrUnexpectedEOF
		}
		return row, err
	}
}

// patched returns the rows of a delta. own reads one row from in that is not a copy.
func patched[T any](in *bufio.Reader, own, base cursor[T]) cursor[T] {
	var read, left int64 // rows of the base: read so far, and still to be copied
	return func() (row T, err error) {
		if left == 0 {
			if start, _ := in.Peek(len(copyPrefix)); string(start) != copyPrefix {
				return own()
			}
			line, err := readLine(in)
			if err != nil {
				return row, err
			}
			var first int64
			if _, err := fmt.Sscanf(string(line), copyFormat, &first, &left); err != nil || first < read || left < 1 {
				return row, errNotCanonical
			}
			for ; read < first; read++ {
				if _, err := base(); err != nil {
					return row, err
				}
			}
		}
		read, left = read+1, left-1
		return base()
	}
}

// chain holds the open files of an object and its bases.
type chain struct {
	ctx    context.Context
	lake   *Lake
	verify bool
	files  []io.Closer
}

// maxChain bounds the deltas that one object depends on, and with them the open files of a reader.
const maxChain = 256

// open opens an object. If it is a delta, open also reads its header.
func (c *chain) open(key string) (in *bufio.Reader, delta *deltaHeader, err error) {
	if len(c.files) > 2*maxChain {
		return nil, nil, fmt.Errorf("%s: too many deltas depend on each other: %w", key, ErrCorrupt)
	}
	var f io.ReadCloser
	if c.verify {
		f, err = c.lake.verified(c.ctx, key)
	} else {
		f, _, err = c.lake.object(c.ctx, key)
	}
	if err != nil {
		return nil, nil, err
	}
	c.files = append(c.files, f)
	in = bufio.NewReaderSize(&contextReader{c.ctx, f}, 4*maxLine)
	if !isDelta(key) {
		return in, nil, nil
	}
	delta = new(deltaHeader)
	if err := readHeader(in, delta); err != nil || delta.Hone != DeltaFormat {
		return nil, nil, fmt.Errorf("%s has no valid header: %w", key, errors.Join(ErrCorrupt, err))
	}
	return in, delta, nil
}

func (c *chain) close() {
	for _, f := range c.files {
		_ = f.Close() // it was only read
	}
}

// manifest opens a manifest or its delta. The cursor returns lines.
func (c *chain) manifest(key string) (header ManifestHeader, _ cursor[[]byte], _ error) {
	in, delta, err := c.open(key)
	if err != nil {
		return header, nil, err
	}
	own := func() ([]byte, error) { return readLine(in) }
	if delta == nil {
		err := readHeader(in, &header)
		return header, limited(header.Rows, own), err
	}
	_, base, err := c.manifest(delta.Base)
	return ManifestHeader{ManifestFormat, delta.Name, delta.Rows}, limited(delta.Rows, patched(in, own, base)), err
}

// addresses opens an address object or its delta.
func (c *chain) addresses(key string) (rows int64, _ cursor[loop.Address], _ error) {
	in, delta, err := c.open(key)
	if err != nil {
		return 0, nil, err
	}
	own := (&addressReader{in: in, known: map[string]bool{}}).next
	if delta == nil {
		var header addressHeader
		err := readHeader(in, &header)
		return header.Rows, limited(header.Rows, own), err
	}
	_, base, err := c.addresses(delta.Base)
	return delta.Rows, limited(delta.Rows, patched(in, own, base)), err
}

func isDelta(key string) bool {
	k, err := ParseKey(key)
	return err == nil && (k.Kind == ManifestDelta || k.Kind == AddressDelta)
}

// bases returns the keys of the objects that a delta depends on.
func (l *Lake) bases(ctx context.Context, key string) (keys []string, err error) {
	open := chain{ctx: ctx, lake: l, verify: true}
	defer open.close()
	for isDelta(key) {
		_, delta, err := open.open(key)
		if err != nil {
			return nil, err
		}
		key, keys = delta.Base, append(keys, delta.Base)
	}
	return keys, nil
}

// expand returns the full manifest that a delta stands for. Closing it ends the goroutine that writes it.
func (l *Lake) expand(ctx context.Context, key string) (io.ReadCloser, error) {
	open := chain{ctx: ctx, lake: l}
	header, lines, err := open.manifest(key)
	if err != nil {
		open.close()
		return nil, err
	}
	r, w := io.Pipe()
	go func() {
		defer open.close()
		out := bufio.NewWriterSize(w, 1<<16)
		err := writeHeader(out, header)
		for line := []byte(nil); err == nil; {
			if line, err = lines(); err == nil {
				_, err = out.Write(line)
			}
		}
		w.CloseWithError(cmp.Or(out.Flush(), err)) // io.EOF after the last line
	}()
	return r, nil
}
