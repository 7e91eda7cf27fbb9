package lake

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"

	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// An address object gives the location of each sample of a manifest, row for row. It is NDJSON: a header
// {"hone":"addresses/1","rows":n}; before the first row of each pack, a line {"pack":KEY} that assigns the pack the
// next number, from 0; and one line [pack,offset,length] per row. Naming each pack once keeps the object small and lets
// the publisher list the packs that a version references.

type addressHeader struct {
	Hone string `json:"hone"`
	Rows int64  `json:"rows"`
}

type packLine struct {
	Pack string `json:"pack"`
}

// addressWriter writes the rows of an address object. packs has the number of each pack named so far.
type addressWriter struct {
	out   io.Writer
	packs map[string]int
	line  []byte
}

func newAddressWriter(out io.Writer, rows int64) (*addressWriter, error) {
	err := writeHeader(out, addressHeader{AddressFormat, rows})
	return &addressWriter{out: out, packs: map[string]int{}}, err
}

// write writes the line of one row, preceded by the line of its pack if that is new.
func (w *addressWriter) write(a loop.Address) error {
	w.line = w.line[:0]
	pack, ok := w.packs[a.Key]
	if !ok {
		if err := checkPack(a.Key); err != nil {
			return err
		}
		pack = len(w.packs)
		w.packs[a.Key] = pack
		w.line = appendPack(w.line, a.Key)
	}

	if err := checkAddress(a); err != nil {
		return err
	}
	w.line = appendAddress(w.line, pack, a)
	_, err := w.out.Write(w.line)
	return err
}

func appendPack(b []byte, key string) []byte {
	return fmt.Appendf(b, "{\"pack\":\"%s\"}\n", key)
}

func appendAddress(b []byte, pack int, a loop.Address) []byte {
	b = strconv.AppendInt(append(b, '['), int64(pack), 10)
	b = strconv.AppendInt(append(b, ','), a.Offset, 10)
	b = strconv.AppendInt(append(b, ','), a.Length, 10)
	return append(b, "]\n"...)
}

func checkPack(key string) error {
	k, err := ParseKey(key)
	if err == nil && !k.Kind.IsPack() {
		err = invalid.Errorf("pack", "%q is not the key of a pack", key)
	}
	return err
}

func checkAddress(a loop.Address) error {
	if a.Offset < 0 || a.Length <= 0 || a.Length > sample.MaxSampleBytes || a.Offset > math.MaxInt64-a.Length {
		return invalid.Errorf("address", "bytes %d+%d are out of bounds", a.Offset, a.Length)
	}
	return nil
}

// Addresses yields the location of each sample of a manifest, in row order, from its address object or its delta. An
// error is yielded last.
func (l *Lake) Addresses(ctx context.Context, key string) iter.Seq2[loop.Address, error] {
	return l.addressesExcept(ctx, key, 0, nil)
}

// AddressesFrom is like Addresses, but omits the rows before first.
func (l *Lake) AddressesFrom(ctx context.Context, key string, first int64) iter.Seq2[loop.Address, error] {
	return l.addressesExcept(ctx, key, first, nil)
}

// addressesExcept is like AddressesFrom, but can omit rows that the caller gets elsewhere. A delta (delta.go) is an
// address object that copies rows from an earlier one, its base. If the base's key is in skipBases, the base is not
// read and those rows are omitted. Garbage collection thus reads each sample once, and not once per version.
func (l *Lake) addressesExcept(
	ctx context.Context, key string, first int64, skipBases map[string]bool,
) iter.Seq2[loop.Address, error] {
	return func(yield func(loop.Address, error) bool) {
		files := chain{ctx: ctx, lake: l, verify: true, skipBases: skipBases}
		defer files.close()

		remaining, read, err := files.addresses(key, first)
		if err == nil {
			err = read(remaining, func(a loop.Address) error {
				if !yield(a, nil) {
					return errStopped
				}
				return nil
			})
		}

		if err != nil && !errors.Is(err, errStopped) {
			yield(loop.Address{}, fmt.Errorf("lake: addresses: %w", err))
		}
	}
}

// errStopped ends a read whose consumer wants no more rows.
var errStopped = errors.New("stopped")

// addressReader parses the rows of an address object. It rejects a line unless encoding it again gives the same bytes.
type addressReader struct {
	in *bufio.Reader
	// packs lists the keys declared so far, by number, and known is their set.
	packs []string
	known map[string]bool
	// canonical is the buffer for encoding a line again.
	canonical []byte
}

// parseNumbers parses [pack,offset,length]. There are millions of such lines, and encoding/json is ten times slower.
func parseNumbers(line []byte) (numbers [3]int64, err error) {
	inner, ok := bytes.CutPrefix(bytes.TrimSuffix(line, []byte("]\n")), []byte("["))
	if !ok {
		return numbers, errNotCanonical
	}

	for i := range numbers {
		text := inner // the last number takes the rest
		if i < len(numbers)-1 {
			text, inner, ok = bytes.Cut(inner, []byte(","))
		}
		if numbers[i], err = strconv.ParseInt(string(text), 10, 64); err != nil {
			return numbers, err
		}
		if !ok { // a comma is missing
			return numbers, errNotCanonical
		}
	}
	return numbers, nil
}

// next reads one row, and the line that declares its pack if there is one.
func (r *addressReader) next() (loop.Address, error) {
	line, err := readLine(r.in)
	if err != nil {
		return loop.Address{}, err
	}

	newPack := line[0] == '{'
	if newPack {
		if err := r.declarePack(line); err != nil {
			return loop.Address{}, err
		}
		line, err = readLine(r.in)
		if err != nil {
			return loop.Address{}, err
		}
	}

	numbers, err := parseNumbers(line)
	if err != nil {
		return loop.Address{}, &loop.Error{Field: "line", Problem: err.Error()}
	}

	// A pack is declared just before its first row.
	pack := numbers[0]
	latest := int64(len(r.packs) - 1)
	if pack < 0 || pack > latest || (newPack && pack != latest) {
		return loop.Address{}, invalid.Errorf("pack", "pack %d is not declared yet, or is not the pack just declared",
			pack)
	}

	a := loop.Address{Key: r.packs[pack], Offset: numbers[1], Length: numbers[2]}
	if err := checkAddress(a); err != nil {
		return loop.Address{}, err
	}

	r.canonical = appendAddress(r.canonical[:0], int(pack), a)
	if string(r.canonical) != string(line) {
		return loop.Address{}, errNotCanonical
	}
	return a, nil
}

// declarePack parses a line {"pack":KEY}, and gives the pack the next number.
func (r *addressReader) declarePack(line []byte) error {
	var p packLine
	if err := json.Unmarshal(line, &p); err != nil {
		return &loop.Error{Field: "line", Problem: err.Error()}
	}
	if err := checkPack(p.Pack); err != nil {
		return err
	}

	r.canonical = appendPack(r.canonical[:0], p.Pack)
	if r.known[p.Pack] || string(r.canonical) != string(line) {
		return errNotCanonical
	}

	r.packs = append(r.packs, p.Pack)
	r.known[p.Pack] = true
	return nil
}
