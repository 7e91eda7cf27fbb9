package lake

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"hone/internal/invalid"
	"hone/loop"
)

// A delta stores a manifest or an address object as its difference from another one, the base, which may be a delta
// itself (C26). It is NDJSON: a deltaHeader, then the rows in order. A line {"copy":[first,count]} stands for that many
// rows of the base, counted from 0; copies ascend. Any other line, a literal, is as in a full object. For example, this
// delta keeps rows 0 to 99 of its base, replaces row 100, and keeps the next 50:
//
//	{"hone":"delta/1","name":"shapes","rows":151,"base":"manifests/…"}
//	{"copy":[0,100]}
//	{"round":2,"component":0,"index":7,…}
//	{"copy":[101,50]}
//
// deltaWriter writes deltas. To read one, a chain opens the object and its bases, and stacks one patch per delta. Each
// patch is a cursor that takes its rows either from its own literals or from the cursor of its base.

// DeltaFormat is the format of deltas.
const DeltaFormat = "delta/1"

// deltaHeader is the first line of a delta.
type deltaHeader struct {
	// Hone is DeltaFormat.
	Hone string `json:"hone"`
	// Name is the dataset's name, in the delta of a manifest.
	Name string `json:"name,omitempty"`
	// Rows includes the copied rows.
	Rows int64 `json:"rows"`
	// Base is the key of the base.
	Base string `json:"base"`
}

// The start and the format of a line that copies rows.
const (
	copyPrefix = `{"copy":`
	copyFormat = copyPrefix + "[%d,%d]}\n"
)

// Copied is a run of Count rows that a new manifest takes unchanged from its base. It begins at row Row of the new
// manifest, and at row From of the base. Package state declares the same type.
type Copied = struct{ Row, From, Count int64 }

// WriteDelta is like WriteManifest, but stores only what differs from the manifest and the address object with the
// given keys: copies lists the rows that they have, in order, and samples yields the others. It reads only the headers
// of those objects and their bases. If one cannot be read, WriteDelta stores nothing, and stored is false.
//
// The returned manifest has the key of its delta, and no digest or size. [Lake.HashManifest] computes those, and finds
// any other damage.
func (l *Lake) WriteDelta(
	ctx context.Context,
	epoch uint64,
	baseManifest, baseAddresses, name string,
	rows int64,
	copies []Copied,
	samples iter.Seq2[loop.ManifestRow, loop.Address],
) (manifest, addresses loop.Object, stored bool, err error) {
	files := chain{ctx: ctx, lake: l}
	defer files.close()

	base, _, err := files.manifest(baseManifest, 0)
	if err == nil {
		_, _, err = files.addresses(baseAddresses, 0)
	}
	if isDamage(err) {
		return manifest, addresses, false, nil
	} else if err != nil {
		return manifest, addresses, false, fmt.Errorf("lake: write manifest %s: %w", name, err)
	}

	newRows := rows
	for _, run := range copies {
		newRows -= run.Count
	}

	write := func(lines, addressOut io.Writer) error {
		w := &deltaWriter{out: io.MultiWriter(lines, addressOut), copies: copies, baseRows: base.Rows}
		err := errors.Join(
			writeHeader(lines, deltaHeader{DeltaFormat, name, rows, baseManifest}),
			writeHeader(addressOut, deltaHeader{DeltaFormat, "", rows, baseAddresses}),
			w.copy(), // the copies before the first new row
		)
		if err != nil {
			return err
		}

		// After each new row, write the copies that follow it.
		addrWriter := &addressWriter{out: addressOut, packs: map[string]int{}}
		err = writeRows(lines, newRows, samples, func(a loop.Address) error {
			w.written++
			return errors.Join(addrWriter.write(a), w.copy())
		})
		if err == nil && w.written != rows {
			err = invalid.Errorf("copies", "only %d of %d rows are in order", w.written, rows)
		}
		return err
	}

	manifest, addresses, err = l.putManifest(ctx, epoch, name, rows, newRows, ManifestDelta, AddressDelta, write)
	return loop.Object{Key: manifest.Key, Rows: manifest.Rows}, addresses, err == nil, err
}

// deltaWriter writes the copies of a manifest's delta and of its addresses.
type deltaWriter struct {
	// out writes to both deltas, which have the same copy lines.
	out io.Writer
	// copies are the runs that are yet to be written.
	copies []Copied
	// written counts the rows of the new manifest. read is the end of the last copy among the base's baseRows.
	written, read, baseRows int64
}

// copy writes the copies that begin at the current row.
func (w *deltaWriter) copy() error {
	for ; len(w.copies) > 0; w.copies = w.copies[1:] {
		// A run that goes back in the base is never written, and WriteDelta then reports the missing rows.
		run := w.copies[0]
		if run.Row != w.written || run.From < w.read {
			break
		}

		w.read = run.From + run.Count
		if w.read > w.baseRows {
			return invalid.Errorf("copies", "the base has only %d rows, not %d", w.baseRows, w.read)
		}
		if _, err := fmt.Fprintf(w.out, copyFormat, run.From, run.Count); err != nil {
			return err
		}
		w.written += run.Count
	}

	return nil
}

// cursor passes the next n rows of an object to yield, and stops at its first error. A row is valid during the call.
// Cursors take runs of rows, so that a row costs the same however many deltas copy it.
type cursor[T any] func(n int64, yield func(T) error) error

// limited makes a cursor fail if it is read beyond the rows that its object declares, or if the object has fewer.
func limited[T any](rows int64, read cursor[T]) cursor[T] {
	return func(n int64, yield func(T) error) error {
		rows -= n
		if rows < 0 {
			return io.ErrUnexpectedEOF
		}
		err := read(n, yield)
		if err == io.EOF { //nolint:errorlint // a cursor never wraps it
			return io.ErrUnexpectedEOF
		}
		return err
	}
}

// skip discards n rows.
func (read cursor[T]) skip(n int64) error { return read(n, func(T) error { return nil }) }

// literals returns the cursor of rows that next parses one by one.
func literals[T any](next func() (T, error)) cursor[T] {
	return func(n int64, yield func(T) error) error {
		for range n {
			row, err := next()
			if err == nil {
				err = yield(row)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// writeTo returns a function that writes a manifest's lines to w.
func writeTo(w io.Writer) func([]byte) error {
	return func(line []byte) error {
		_, err := w.Write(line)
		return err
	}
}

// patch reads the rows of a delta. For the example at the top of this file, its state is:
//
//	after               copyFrom  copyLeft  baseRow
//	{"copy":[0,100]}    0         100       0
//	100 copied rows     100       0         100
//	the literal         100       0         100
//	{"copy":[101,50]}   101       50        100 (so read skips one row of the base)
type patch[T any] struct {
	in *bufio.Reader
	// literal reads the rows from in that are not copies.
	literal cursor[T]
	// openBase opens the base at a row. base is nil until then, and afterwards baseRow is the row that it returns next.
	openBase func(first int64) (cursor[T], error)
	base     cursor[T]
	baseRow  int64
	// The rest of the current copy is copyLeft rows of the base, beginning at copyFrom. Between copies, copyFrom is the
	// end of the previous one.
	copyFrom, copyLeft int64
}

// seek moves a new patch to the row first, without reading the base. If the whole delta is read (first is 0), it opens
// the base at once, so that a missing one is reported before the first row.
func (p *patch[T]) seek(first int64) (err error) {
	if first == 0 {
		p.base, err = p.openBase(0)
	}

	// first counts down the rows that are left to skip. Copied rows are skipped by arithmetic, and literals one by one.
	for first > 0 && err == nil {
		if err := p.beginCopy(); err != nil {
			return err
		}

		copied := min(first, p.copyLeft)
		p.copyFrom += copied
		p.copyLeft -= copied
		first -= copied
		if copied == 0 {
			err = p.literal.skip(1)
			first--
		}
	}
	return err
}

// beginCopy reads the next line if it is a copy, and the current copy has ended.
func (p *patch[T]) beginCopy() error {
	if p.copyLeft > 0 {
		return nil
	}
	if start, _ := p.in.Peek(len(copyPrefix)); string(start) != copyPrefix {
		return nil
	}

	line, err := readLine(p.in)
	if err != nil {
		return err
	}
	previousEnd := p.copyFrom
	_, err = fmt.Sscanf(string(line), copyFormat, &p.copyFrom, &p.copyLeft)
	if err != nil || p.copyFrom < previousEnd || p.copyLeft < 1 {
		return errNotCanonical
	}
	return nil
}

// read is the patch's cursor. A row is a literal, or a row of the base, which read first opens or advances to that row.
func (p *patch[T]) read(n int64, yield func(T) error) (err error) {
	for n > 0 && err == nil {
		if err := p.beginCopy(); err != nil {
			return err
		}
		switch {
		case p.copyLeft == 0:
			err = p.literal(1, yield)
			n--
			continue
		case p.base == nil:
			p.base, err = p.openBase(p.copyFrom)
		default:
			err = p.base.skip(p.copyFrom - p.baseRow)
		}
		if err != nil {
			return err
		}

		count := min(n, p.copyLeft)
		n -= count
		p.copyFrom += count
		p.copyLeft -= count
		p.baseRow = p.copyFrom
		err = p.base(count, yield)
	}
	return err
}

// chain holds the open files of an object and its bases.
type chain struct {
	ctx  context.Context
	lake *Lake
	// verify checks each file against its key before it is read.
	verify bool
	// verifyLater hashes each file as it is read, for finishVerifying.
	verifyLater bool
	hashed      []hashedFile
	// skipBases holds the keys of the bases that are not to be read. The rows copied from one are omitted.
	skipBases map[string]bool
	files     []*os.File
}

// maxChain bounds the deltas that one object depends on, and with them the open files of a reader.
const maxChain = 256

// open opens an object. If it is a delta, open also reads its header.
func (c *chain) open(key string) (in *bufio.Reader, delta *deltaHeader, err error) {
	if len(c.files) > 2*maxChain { // one chain may hold both a manifest and its addresses
		return nil, nil, fmt.Errorf("%s: too many deltas depend on each other: %w", key, ErrCorrupt)
	}

	var f *os.File
	if c.verify {
		f, err = c.lake.openVerified(c.ctx, key)
	} else {
		f, _, err = c.lake.openFile(c.ctx, key)
	}

	if err != nil {
		return nil, nil, err
	}

	c.files = append(c.files, f)
	var content io.Reader = &contextReader{c.ctx, f}
	if c.verifyLater {
		sum := sha256.New()
		content = io.TeeReader(content, sum)
		c.hashed = append(c.hashed, hashedFile{key, content, sum})
	}
	if k, _ := ParseKey(key); k.Compressed {
		content = newFrameStream(content)
	}

	in = bufio.NewReaderSize(content, 4*maxLine)
	if !isDelta(key) {
		return in, nil, nil
	}

	delta = new(deltaHeader)
	err = readHeader(in, delta)
	if err == nil && delta.Hone != DeltaFormat {
		err = errNotCanonical
	}
	return in, delta, headerError(key, err)
}

// headerError returns the error for an object whose header could not be read, or nil.
func headerError(key string, err error) error {
	if err == nil || isContextError(err) {
		return err
	}
	return fmt.Errorf("%s has no valid header: %w", key, errors.Join(ErrCorrupt, err))
}

func (c *chain) close() {
	for _, f := range c.files {
		_ = f.Close() // it was only read
	}
}

// manifest opens a manifest or its delta at a row. The header counts the remaining rows, and the cursor yields lines.
func (c *chain) manifest(key string, first int64) (header ManifestHeader, _ cursor[[]byte], _ error) {
	in, delta, err := c.open(key)
	if err != nil {
		return header, nil, err
	}

	p := &patch[[]byte]{in: in, literal: literals(func() ([]byte, error) { return readLine(in) })}
	if delta == nil { // a full object has only literals
		err := headerError(key, readHeader(in, &header))
		header.Rows -= first
		if err == nil {
			err = p.literal.skip(first)
		}
		return header, limited(header.Rows, p.literal), err
	}

	p.openBase = func(row int64) (cursor[[]byte], error) {
		_, base, err := c.manifest(delta.Base, row)
		return base, err
	}
	header = ManifestHeader{ManifestFormat, delta.Name, delta.Rows - first}
	err = p.seek(first)
	return header, limited(header.Rows, p.read), err
}

// addresses opens an address object or its delta at a row, and returns the number of remaining rows.
func (c *chain) addresses(key string, first int64) (rows int64, _ cursor[loop.Address], _ error) {
	in, delta, err := c.open(key)
	if err != nil {
		return 0, nil, err
	}

	reader := &addressReader{in: in, known: map[string]bool{}}
	p := &patch[loop.Address]{in: in, literal: literals(reader.next)}
	if delta == nil { // a full object has only literals
		var header addressHeader
		err := headerError(key, readHeader(in, &header))
		rows = header.Rows - first
		if err == nil {
			err = p.literal.skip(first)
		}
		return rows, limited(rows, p.literal), err
	}

	p.openBase = func(row int64) (cursor[loop.Address], error) {
		if c.skipBases[delta.Base] {
			return func(int64, func(loop.Address) error) error { return nil }, nil
		}
		_, base, err := c.addresses(delta.Base, row)
		return base, err
	}
	rows = delta.Rows - first
	err = p.seek(first)
	return rows, limited(rows, p.read), err
}

func isDelta(key string) bool {
	k, err := ParseKey(key)
	return err == nil && (k.Kind == ManifestDelta || k.Kind == AddressDelta)
}

// Bases returns the keys of the objects that a delta depends on.
func (l *Lake) Bases(ctx context.Context, key string) (keys []string, err error) {
	files := chain{ctx: ctx, lake: l, verify: true}
	defer files.close()

	for isDelta(key) {
		_, delta, err := files.open(key)
		if err != nil {
			return nil, err
		}
		key = delta.Base
		keys = append(keys, key)
	}
	return keys, nil
}

// OpenManifest returns a manifest of the rows from first on. It does not read the bases that have only earlier rows.
func (l *Lake) OpenManifest(ctx context.Context, key string, first int64) (io.ReadCloser, error) {
	if first > 0 {
		return l.expand(ctx, key, first)
	}
	manifest, _, err := l.OpenObject(ctx, key) // expands a delta itself
	return manifest, err
}

// expand returns the manifest that an object stands for, from a row on. Closing it ends the goroutine that writes it.
func (l *Lake) expand(ctx context.Context, key string, first int64) (io.ReadCloser, error) {
	// The recipient can check a whole manifest against its digest, but not a part of one, so verify the files then.
	files := chain{ctx: ctx, lake: l, verify: first > 0}
	header, lines, err := files.manifest(key, first)
	if err != nil {
		files.close()
		return nil, err
	}

	r, w := io.Pipe()
	go func() {
		defer files.close()
		out := bufio.NewWriterSize(w, 1<<16)
		err := writeHeader(out, header)
		if err == nil {
			err = lines(header.Rows, writeTo(out))
		}
		w.CloseWithError(cmp.Or(out.Flush(), err))
	}()
	return r, nil
}
