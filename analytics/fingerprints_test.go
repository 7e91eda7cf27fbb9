package analytics

import (
	"database/sql/driver"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"hone/loop"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// fingerprinted writes a part whose samples have their key as their fingerprint.
func (w *world) fingerprinted(s *loop.Space, campaign string, names []loop.Name) loop.Object {
	var values [][]driver.Value
	for _, n := range names {
		r := sample(campaign, n, 0, 0, 0, space.Absent)
		row := []driver.Value{r.Digest.String(), campaign, int32(n.Round), int32(n.Component), n.Domain.String(), int64(n.Index),
			int32(n.Attempt), r.Seed, r.Weight, "ann", r.Generator, 2.5, r.Address.Key, r.Address.Offset, r.Address.Length, nil, []byte(n.Key())}
		values = append(values, append(row, factorValues(s, r.Scenario)...))
	}
	return w.parquet(slices.Concat(sampleColumns, []string{"_fingerprint BLOB"}, factorColumns(s)), values)
}

// C28: fingerprints come in the fixed order whatever the order of commits and the page size, and compaction does not
// change which commits a query covers.
func TestFingerprintsC28(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)

	var ordered []loop.Name
	for round := 1; round <= 2; round++ {
		for _, domain := range []loopsample.Domain{loopsample.Evaluation, loopsample.Train} {
			for i := range 20 { // by attempt, component and index
				ordered = append(ordered, loop.Name{Round: round, Domain: domain, Attempt: i / 10, Component: i / 5 % 2 * 10, Index: uint64(i%5*3 + i/10)})
			}
		}
	}

	shuffled := slices.Clone(ordered)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	first := w.addPart(loop.SampleParts, s.Name, w.fingerprinted(s, "c", shuffled[:30]), 0)
	second := w.addPart(loop.SampleParts, s.Name, w.fingerprinted(s, "c", shuffled[30:]))
	w.addPart(loop.SampleParts, s.Name, w.fingerprinted(s, "other", shuffled))
	w.addPart(loop.SampleParts, s.Name, w.samples(s, sample("c", loop.Name{Round: 1, Index: 99}, 0, 0, 0, space.Absent)))

	merged := w.compact(first, second)
	v := w.run(t.TempDir()).latest(w)
	for _, page := range []int{4, 1000} {
		v.pageSize = page
		for _, c := range []struct {
			after, through uint64
			among          []loop.Name
		}{{0, merged, shuffled[1:]}, {0, first, shuffled[1:30]}, {first, second, shuffled[30:]}, {second, merged, nil}} {
			var got, want []loop.Fingerprinted
			for _, n := range ordered {
				if slices.Contains(c.among, n) {
					want = append(want, loop.Fingerprinted{Name: n, Fingerprint: []byte(n.Key()), Digest: sample("c", n).Digest})
				}
			}

			for f, err := range v.Fingerprints(t.Context(), loop.FingerprintQuery{Space: s.Name, Campaign: "c", After: c.after, Through: c.through}) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, f)
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("pages of %d, (%d, %d]: %v, want %v", page, c.after, c.through, got, want)
			}
		}
	}

	rows, err := v.SamplesByName(t.Context(), s.Name, "c", []loop.Name{shuffled[0], shuffled[31]}, merged)
	if row := rows[shuffled[31]]; err != nil || len(rows) != 1 || row.Reference != merged || row.Row != 30 || row.Worker != "ann" || row.Millis != 2.5 {
		t.Errorf("%+v, %v", rows, err)
	}
}

// The fingerprints are read from the parts, so a part that is lost or has other rows must be an error, not a gap.
func TestFingerprintsNeedTheirPart(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	part := w.fingerprinted(s, "c", []loop.Name{{Round: 1}, {Round: 1, Index: 1}})
	through := w.addPart(loop.SampleParts, s.Name, part)
	v := w.run(t.TempDir()).latest(w)

	read := func() (err error) {
		for _, err = range v.Fingerprints(t.Context(), loop.FingerprintQuery{Space: s.Name, Campaign: "c", Through: through}) {
		}
		return err
	}
	if err := read(); err != nil {
		t.Fatal(err)
	}

	for what, names := range map[string][]loop.Name{
		"other rows": {{Round: 1, Index: 1}, {Round: 1}},
		"fewer rows": {{Round: 1}},
	} {
		other := w.fingerprinted(s, "c", names)
		if err := os.Rename(filepath.Join(w.dir, other.Key), filepath.Join(w.dir, part.Key)); err != nil {
			t.Fatal(err)
		}
		if read() == nil {
			t.Errorf("no error for a part with %s", what)
		}
	}

	w.lose(part.Key, true)
	if err := read(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a lost part: %v", err)
	}
}

func TestFingerprintsOfAPartOfSeveralBatches(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	var names []loop.Name
	for i := range 2*chunkRows + 1 {
		names = append(names, loop.Name{Round: 1, Index: uint64(i)})
	}
	through := w.addPart(loop.SampleParts, s.Name, w.fingerprinted(s, "c", names), chunkRows)
	v := w.run(t.TempDir()).latest(w)
	v.pageSize = chunkRows

	var got []loop.Name
	for f, err := range v.Fingerprints(t.Context(), loop.FingerprintQuery{Space: s.Name, Campaign: "c", Through: through}) {
		if err != nil || string(f.Fingerprint) != f.Name.Key() {
			t.Fatalf("%+v: %v", f, err)
		}
		got = append(got, f.Name)
	}
	if want := slices.Delete(names, chunkRows, chunkRows+1); !slices.Equal(got, want) {
		t.Errorf("%d samples, want %d", len(got), len(want))
	}
}
