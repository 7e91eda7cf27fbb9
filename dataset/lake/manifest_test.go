package lake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/klauspost/compress/zstd"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// entry is one sample of a dataset version.
type entry struct {
	row     loop.ManifestRow
	address loop.Address
}

func sequenceOf(entries []entry) iter.Seq2[loop.ManifestRow, loop.Address] {
	return func(yield func(loop.ManifestRow, loop.Address) bool) {
		for _, e := range entries {
			if !yield(e.row, e.address) {
				return
			}
		}
	}
}

func manifestRow(domain sample.Domain, round, component int, index uint64) loop.ManifestRow {
	return loop.ManifestRow{
		Name:   loop.Name{Domain: domain, Round: round, Component: component, Index: index},
		Digest: loop.Digest{0xab},
		Weight: 1.5,
		Split:  domain.String(),
	}
}

func packKey(n byte) string { return Key{Kind: Pack, Epoch: 1, Digest: loop.Digest{n}}.String() }

// threeEntries returns the samples of goldenManifest and goldenAddresses.
func threeEntries() []entry {
	entries := []entry{
		{manifestRow(sample.Train, 1, 0, 0), loop.Address{Key: packKey(2), Offset: 0, Length: 1024}},
		{manifestRow(sample.Train, 1, 0, 3), loop.Address{Key: packKey(1), Offset: 512, Length: 1024}},
		{manifestRow(sample.Evaluation, 1, 0, 0), loop.Address{Key: packKey(2), Offset: 1024, Length: 1536}},
	}
	entries[0].row.Weight = 1.0 / 3
	entries[1].row.Weight = 1e-7
	entries[1].row.Name.Attempt = 2
	return entries
}

// version is a stored version of the dataset "loop".
type version struct {
	manifest, addresses loop.Object
	entries             []entry
}

// writeVersion stores a version in full.
func writeVersion(t rapid.TB, l *Lake, entries []entry) version {
	t.Helper()
	manifest, addresses, err := l.WriteManifest(
		context.Background(), 1, "loop", int64(len(entries)), sequenceOf(entries))
	must(t, err)
	return version{manifest, addresses, entries}
}

const goldenManifest = `{"hone":"manifest/1","name":"loop.eval","rows":3}
{"round":1,"component":0,"index":0,"attempt":0,"digest":"sha256:ab00000000000000000000000000000000000000000000000000000000000000","importance_weight":0.3333333333333333,"split":"train"}
{"round":1,"component":0,"index":3,"attempt":2,"digest":"sha256:ab00000000000000000000000000000000000000000000000000000000000000","importance_weight":1e-7,"split":"train"}
{"round":1,"component":0,"index":0,"attempt":0,"digest":"sha256:ab00000000000000000000000000000000000000000000000000000000000000","importance_weight":1.5,"split":"evaluation"}
`

// C26: the bytes are a contract, because a manifest's digest identifies a dataset version.
func TestAManifestAndItsAddressesHaveTheGoldenBytes(t *testing.T) {
	l := openLake(t)

	manifest, addresses, err := l.WriteManifest(t.Context(), 2, "loop.eval", 3, sequenceOf(threeEntries()))
	must(t, err)

	for object, want := range map[loop.Object]string{manifest: goldenManifest, addresses: goldenAddresses} {
		checkContent(t, l, object.Key, []byte(want))
		if object.Rows != 3 || object.Bytes != int64(len(want)) {
			t.Errorf("got %+v, want 3 rows and %d bytes", object, len(want))
		}
	}
}

// C26
func TestAManifestDoesNotDependOnWhereItsSamplesAreStored(t *testing.T) {
	l := openLake(t)
	original := writeVersion(t, l, threeEntries())
	entries := threeEntries()
	for i := range entries {
		entries[i].address = loop.Address{Key: packKey(9), Offset: int64(i) * 512, Length: 512}
	}

	moved := writeVersion(t, l, entries)

	if moved.manifest != original.manifest {
		t.Errorf("got the manifest %+v, want %+v", moved.manifest, original.manifest)
	}
	if moved.addresses == original.addresses {
		t.Errorf("the address object is still %+v", moved.addresses)
	}
}

func TestAManifestRowIsEncodedAsByEncodingJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		row := loop.ManifestRow{
			Weight: math.Abs(rapid.Float64().Draw(t, "weight")),
			Split:  rapid.SampledFrom([]string{"train", "probe", "evaluation"}).Draw(t, "split"),
			Name: loop.Name{
				Round:     rapid.IntRange(1, 1e9).Draw(t, "round"),
				Component: rapid.IntRange(0, 1e9).Draw(t, "component"),
				Index:     rapid.Uint64Range(0, sample.MaxQuota-1).Draw(t, "index"),
				Attempt:   rapid.IntRange(0, sample.MaxAttempt).Draw(t, "attempt"),
			},
		}
		want, err := json.Marshal(api.ManifestRow{
			Round:     row.Name.Round,
			Component: row.Name.Component,
			Index:     row.Name.Index,
			Attempt:   row.Name.Attempt,
			Digest:    row.Digest,
			Weight:    row.Weight,
			Split:     row.Split,
		})
		must(t, err)

		got := appendManifestRow(nil, row)

		if string(got) != string(want)+"\n" {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

// collect returns the values of a sequence, up to its first error.
func collect[T any](sequence iter.Seq2[T, error]) (values []T, _ error) {
	for value, err := range sequence {
		if err != nil {
			return values, err
		}
		values = append(values, value)
	}
	return values, nil
}

func parseManifest(text string) (ManifestHeader, []loop.ManifestRow, error) {
	header, sequence, err := ReadManifest(strings.NewReader(text))
	if err != nil {
		return header, nil, err
	}
	rows, err := collect(sequence)
	return header, rows, err
}

func TestTheGoldenManifestIsReadBack(t *testing.T) {
	header, got, err := parseManifest(goldenManifest)
	must(t, err)

	if header.Name != "loop.eval" || header.Rows != 3 {
		t.Errorf("got the header %+v, want loop.eval with 3 rows", header)
	}
	want := lists.Map(threeEntries(), func(e entry) loop.ManifestRow { return e.row })
	if !slices.Equal(got, want) {
		t.Errorf("got the rows %+v, want %+v", got, want)
	}
}

// malformedManifests returns texts that differ from a canonical manifest, by the name of their defect.
func malformedManifests() map[string]string {
	const weight = `0.3333333333333333`
	lines := strings.SplitAfter(goldenManifest, "\n")
	replace := func(old, new string) string { return strings.Replace(goldenManifest, old, new, 1) }

	return map[string]string{
		"no bytes":          "",
		"an empty line":     "\n",
		"an empty header":   "{}\n",
		"null":              "null\n",
		"an array":          "[]",
		"an address object": goldenAddresses,

		"no final newline":      strings.TrimSuffix(goldenManifest, "\n"),
		"a missing row":         lines[0] + lines[1] + lines[2],
		"an extra row":          goldenManifest + lines[3],
		"a trailing empty line": goldenManifest + "\n",
		"rows out of order":     lines[0] + lines[2] + lines[1] + lines[3],
		"an index twice (I2)":   replace(`"index":3`, `"index":0`),
		"a carriage return":     replace("}\n{", "}\r\n{"),

		"another format":        replace(`manifest/1`, `manifest/2`),
		"a path as the name":    replace(`loop.eval`, `../x`),
		"a negative row count":  replace(`"rows":3`, `"rows":-3`),
		"a space in the header": replace(`"rows":3`, `"rows": 3`),
		"a huge row count":      replace(`"rows":3`, `"rows":9223372036854775807`),

		"a leading zero":               replace(`"round":1`, `"round":01`),
		"round 0":                      replace(`"round":1`, `"round":0`),
		"a field in upper case":        replace(`"round":1`, `"Round":1`),
		"an integer with an exponent":  replace(`"round":1`, `"round":1e0`),
		"an index that is too large":   replace(`"index":0`, `"index":4294967296`),
		"a negative attempt":           replace(`"attempt":0`, `"attempt":-1`),
		"a weight with an extra digit": replace(weight, `0.33333333333333331`),
		"a negative weight":            replace(weight, `-1`),
		"a weight of zero":             replace(weight, `0`),
		"an infinite weight":           replace(weight, `1e999`),
		"a weight without an exponent": replace(`1e-7`, `0.0000001`),
		"a digest in upper case":       replace(`sha256:ab`, `sha256:AB`),
		"a digest of zero":             replace(`sha256:ab`, `sha256:00`),
		"an unknown split":             replace(`"train"`, `"test"`),
		"splits out of order":          replace(`"train"`, `"evaluation"`),
		"an unknown field":             replace(`"split"`, `"worker":"w","split"`),
		"a line that is too long":      replace(`"split":"train"`, `"split":"`+strings.Repeat("t", 1<<17)+`"`),
	}
}

func checkRejectedOrTruncated(t *testing.T, defect string, err error) {
	t.Helper()
	if !isRejection(err) && !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%s: got %v, want a validation error or an unexpected EOF", defect, err)
	}
}

func TestAMalformedManifestIsRejected(t *testing.T) {
	for defect, text := range malformedManifests() {
		_, _, err := parseManifest(text)

		checkRejectedOrTruncated(t, defect, err)
	}
}

// I2: an index cannot occur twice, even with another attempt.
func TestAManifestOfInvalidRowsIsNotWritten(t *testing.T) {
	edited := func(edit func(second *entry)) []entry {
		entries := threeEntries()
		edit(&entries[1])
		return entries
	}
	valid := threeEntries()
	extra := entry{manifestRow(sample.Evaluation, 1, 0, 9), valid[0].address}
	l := openLake(t)

	for defect, entries := range map[string][]entry{
		"too few rows":        valid[:2],
		"too many rows":       append(threeEntries(), extra),
		"rows out of order":   {valid[1], valid[0], valid[2]},
		"an index twice":      edited(func(e *entry) { e.row.Name.Index = 0 }),
		"the wrong split":     edited(func(e *entry) { e.row.Split = "probe" }),
		"no digest":           edited(func(e *entry) { e.row.Digest = loop.Digest{} }),
		"a weight of NaN":     edited(func(e *entry) { e.row.Weight = math.NaN() }),
		"a weight of zero":    edited(func(e *entry) { e.row.Weight = 0 }),
		"an invalid pack key": edited(func(e *entry) { e.address.Key = "packs/x" }),
		"a length of zero":    edited(func(e *entry) { e.address.Length = 0 }),
	} {
		manifest, addresses, err := l.WriteManifest(t.Context(), 1, "loop", 3, sequenceOf(entries))

		checkRejected(t, defect, err)
		if manifest.Key != "" || addresses.Key != "" {
			t.Errorf("%s: got %+v and %+v, want no objects", defect, manifest, addresses)
		}
	}
	checkNoFiles(t, l)
}

func TestAManifestWithAnInvalidNameIsNotWritten(t *testing.T) {
	l := openLake(t)

	_, _, err := l.WriteManifest(t.Context(), 1, "../loop", 3, sequenceOf(threeEntries()))

	checkRejected(t, "write the manifest of ../loop", err)
	checkNoFiles(t, l)
}

func liveHeapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// openObject opens an object until the test ends.
func openObject(t *testing.T, l *Lake, key string) io.Reader {
	t.Helper()
	reader, _, err := l.OpenObject(t.Context(), key)
	must(t, err)
	t.Cleanup(func() { must(t, reader.Close()) })
	return reader
}

func TestALargeManifestIsWrittenAndReadInBoundedMemory(t *testing.T) {
	long.Medium(t)
	const rowCount = 200_000
	const maxBytes = 8 << 20
	l := openLake(t)
	var peak int64
	measureAt := func(row int) {
		if row%20_000 == 0 {
			peak = max(peak, liveHeapBytes())
		}
	}
	samples := func(yield func(loop.ManifestRow, loop.Address) bool) {
		for i := range rowCount {
			measureAt(i)
			row := manifestRow(sample.Train, 1+i/1000, i/100%10, uint64(i%100))
			address := loop.Address{Key: packKey(byte(i / 512)), Offset: int64(i%512) * 1024, Length: 1024}
			if !yield(row, address) {
				return
			}
		}
	}
	baseline := liveHeapBytes()

	manifest, addressObject, err := l.WriteManifest(t.Context(), 1, "loop", rowCount, samples)
	must(t, err)
	_, rows, err := ReadManifest(openObject(t, l, manifest.Key))
	must(t, err)
	decompressed, err := zstd.NewReader(openObject(t, l, addressObject.Key), zstd.WithDecoderConcurrency(1))
	must(t, err)
	defer decompressed.Close()
	_, addresses, err := ReadAddresses(decompressed)
	must(t, err)
	nextAddress, stop := iter.Pull2(addresses)
	defer stop()

	read := 0
	for row, rowErr := range rows {
		measureAt(read)
		address, addressErr, hasAddress := nextAddress()
		if rowErr != nil || addressErr != nil || !hasAddress {
			t.Fatalf("row %d: got the errors %v and %v, or no address", read, rowErr, addressErr)
		}
		if address.Offset != int64(read%512)*1024 || row.Name.Index != uint64(read%100) {
			t.Fatalf("row %d: got %+v at %+v, which is not what was written", read, row, address)
		}
		read++
	}

	if read != rowCount {
		t.Errorf("got %d rows, want %d", read, rowCount)
	}
	if used := peak - baseline; used > maxBytes {
		t.Errorf("got %d live bytes for a manifest of %d, want at most %d", used, manifest.Bytes, maxBytes)
	}
}

// A manifest that is read without an error is canonical: writing it again gives the same bytes.
func FuzzReadManifest(f *testing.F) {
	f.Add(goldenManifest)
	for _, text := range slices.Sorted(maps.Values(malformedManifests())) {
		if len(text) < 1<<16 {
			f.Add(text)
		}
	}

	f.Fuzz(func(t *testing.T, text string) {
		header, rows, err := parseManifest(text)
		if err != nil {
			return
		}

		rewritten := fmt.Appendf(nil, `{"hone":%q,"name":%q,"rows":%d}`+"\n", header.Hone, header.Name, header.Rows)
		for _, row := range rows {
			rewritten = appendManifestRow(rewritten, row)
		}

		if string(rewritten) != text {
			t.Errorf("got\n%q\nwant\n%q", rewritten, text)
		}
		if !slices.IsSortedFunc(rows, func(a, b loop.ManifestRow) int { return compareNames(a.Name, b.Name) }) {
			t.Error("the rows are out of order")
		}
	})
}
