//go:build duckdb_arrow && cgo

package analytics

import (
	"database/sql/driver"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"hone/loop"
)

// fingerprinted writes a part whose samples have their key as their fingerprint.
func (w *world) fingerprinted(s *loop.Space, campaign string, names []loop.Name) loop.Object {
	var values [][]driver.Value
	for _, n := range names {
		r := sample(campaign, n, 0, 0, 0, loop.Absent)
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
		for _, domain := range []loop.Domain{loop.Evaluation, loop.Train} {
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
	w.addPart(loop.SampleParts, s.Name, w.samples(s, sample("c", loop.Name{Round: 1, Index: 99}, 0, 0, 0, loop.Absent)))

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
