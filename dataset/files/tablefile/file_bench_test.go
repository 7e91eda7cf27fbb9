package tablefile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// BenchmarkReadTable reads a CSV of 20 columns of every kind, once small and once ten
// times as long, and decides about its columns. Beside it DuckDB reads the same file by
// its own rules: what a row costs more is the price of ours.
//
//	go test -run '^$' -bench ReadTable -benchtime 3x ./analytics
func BenchmarkReadTable(b *testing.B) {
	for _, rows := range []int{100_000, 1_000_000} {
		var text strings.Builder
		text.WriteString("image,light,glove,distance,clock,recorded,people,correct")
		for i := range 12 {
			fmt.Fprintf(&text, ",m%d", i)
		}

		for i := range rows {
			fmt.Fprintf(&text, "\n%07d.png,%s,%s,%d.%02d,%d:%02d,2025-03-%02d,%d,%t", i, []string{"day", "dusk", "low"}[i*7%3], []string{"yes", "no"}[i*13%2],
				i*31%90, i%100, i%24, i%60, 1+i%28, i%5, i%9 > 0)
			for m := range 12 {
				fmt.Fprintf(&text, ",%d.%d", i*m%1000, i%10)
			}
		}

		path := filepath.Join(b.TempDir(), "rows.csv")
		if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
			b.Fatal(err)
		}

		perRow := func(b *testing.B) {
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(rows), "ns/row")
		}
		b.Run(fmt.Sprintf("rows=%d/hone", rows), func(b *testing.B) {
			for b.Loop() {
				t, err := ReadTable(b.Context(), path, "", ReadOptions{})
				if err != nil {
					b.Fatal(err)
				}
				if err := t.Close(); err != nil {
					b.Fatal(err)
				}
			}
			perRow(b)
		})

		b.Run(fmt.Sprintf("rows=%d/duckdb", rows), func(b *testing.B) {
			for b.Loop() {
				s, err := newFileStore(b.Context(), path)
				if err != nil {
					b.Fatal(err)
				}
				if _, err := s.conn.ExecContext(b.Context(), "CREATE TABLE t AS SELECT * FROM read_csv("+literal(path)+", sample_size = -1)"); err != nil {
					b.Fatal(err)
				}
				if err := s.Close(); err != nil {
					b.Fatal(err)
				}
			}
			perRow(b)
		})
	}
}
