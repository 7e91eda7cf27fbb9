package analytics

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/space"
)

var (
	teamCount  = flag.Int("teams", 2, "the teams of BenchmarkTeams")
	publicRows = flag.Int("public-rows", 10_000, "the public outcomes of BenchmarkTeams")
)

// BenchmarkTeams measures what teams with an empty private space each cost: the disk of all files as a multiple of the
// view's, and the time of a team's first query as a multiple of its second. Half of the teams query after
// [View.Prepare], and the others without it.
func BenchmarkTeams(b *testing.B) {
	w, dir := newWorld(b), b.TempDir()
	addSpace := func(name string) uint64 {
		light := loop.Factor{Name: "light", Kind: space.Categorical, Levels: []loop.Level{{Name: "l0", Target: 0.5}, {Name: "l1", Target: 0.5}}}
		return w.addSpace(&loop.Space{Name: name, Version: 1, Factors: []loop.Factor{light}})
	}
	addSpace("open")
	const part = 500_000
	for first := 0; first < *publicRows; first += part {
		rows := min(part, *publicRows-first)
		key := fmt.Sprint(first, ".parquet")
		w.must(w.db.Exec(fmt.Sprintf(`COPY (SELECT 'm' AS model_line, '1' AS model_version, '' AS task, 'e' AS eval_set, '' AS run,
			'e' || i AS example, 'g' AS "group", NULL::VARCHAR AS sample, 'real' AS origin, 'target' AS source, hash(i) %% 10 > 0 AS correct,
			NULL::BIGINT AS loss, 1.0::DOUBLE AS importance_weight, 'l' || i %% 2 AS light FROM range(%d, %d) t(i)) TO %s`,
			first, first+rows, literal(filepath.Join(w.dir, key)))))
		w.addPart(loop.OutcomeParts, "open", loop.Object{Key: key, Digest: sha256.Sum256([]byte(key)), Rows: int64(rows)})
	}
	var last uint64
	for team := range *teamCount {
		last = addSpace(fmt.Sprint("team", team))
	}
	v := w.run(dir, withScopes).latest(w)
	public := []string{"open"}
	seconds := func(do func() error) float64 {
		began := time.Now()
		if err := do(); err != nil {
			b.Fatal(err)
		}
		return time.Since(began).Seconds()
	}

	var first, second [2]float64
	for team := range *teamCount {
		name := fmt.Sprint("team", team)
		if team%2 == 0 {
			took := seconds(func() error { return v.Prepare(b.Context(), *teamScope(name, public, last)) })
			if team == 0 {
				b.ReportMetric(took, "s/public-copy")
			}
		}

		query := func() error {
			_, err := teamQuery(b.Context(), v.View, name, public, last, "SELECT light, avg(correct::INT) FROM open.outcomes GROUP BY ALL")
			return err
		}
		first[team%2] += seconds(query)
		second[team%2] += seconds(query)
	}

	size := func(pattern string) (bytes float64) {
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, file := range files {
			bytes += float64(fileSize(file))
		}
		return bytes
	}
	b.ReportMetric(size("_view*")/(1<<20), "MiB/view")
	b.ReportMetric(size("*")/size("_view*"), "disk/view")
	b.ReportMetric((second[0]+second[1])/float64(*teamCount), "s/later")
	b.ReportMetric(first[0]/second[0], "prepared/later")
	b.ReportMetric(first[1]/second[1], "unprepared/later")
}
