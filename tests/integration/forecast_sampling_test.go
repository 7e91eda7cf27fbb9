package integration

import (
	"fmt"
	"math"
	"testing"

	"hone/api"
	"hone/internal/duck"
	"hone/loop"
	"hone/server/httpapi/campaigns"
	"hone/tests/long"
)

// A large campaign's total is exact. Each slice is estimated as well as from a simple random sample of 50,000, although
// most components are small.
func TestForecastEstimatesAgainstExactCounts(t *testing.T) {
	long.Large(t)
	t.Parallel()
	db, err := duck.Open("", "threads=1")
	noError(t, err)
	defer db.Close()

	// Each of two rounds has a base of 150,000 samples, and 50 components of 200. A level has half a percent of the samples.
	// One component lacks its first indices.
	_, err = db.ExecContext(t.Context(), `CREATE SCHEMA s;
CREATE TABLE s.samples AS SELECT 'c' AS campaign, 'train' AS split, round, component, i::UBIGINT AS "index", round AS committed_at,
	'l' || md5_number_lower(concat_ws(' ', round, component, i)) % 200 AS light
FROM range(1, 3) r(round), (SELECT 0, range FROM range(150000) UNION ALL SELECT 1 + range // 200, range % 200 FROM range(10000)) k(component, i)
WHERE component <> 50 OR i >= 100;
CREATE TABLE _tallies AS SELECT 'samples' AS kind, campaign, split, round, component, committed_at, count(*) AS n FROM s.samples GROUP BY ALL;
CREATE TABLE campaign_models AS SELECT 'c' AS campaign, 0 AS entry, '1' AS model_version, 2 AS first_post`)
	noError(t, err)
	const total = 2 * (160_000 - 100)
	space, slices := &loop.Space{Factors: []loop.Factor{{Name: "light"}}}, []loop.Slice{nil}
	for i := range 24 {
		space.Factors[0].Levels = append(space.Factors[0].Levels, loop.Level{Name: fmt.Sprint("l", i)})
		slices = append(slices, loop.Slice{{Factor: 0, Level: i}})
	}

	exact := make([]float64, len(slices))
	for i, slice := range slices {
		noError(t, db.QueryRowContext(t.Context(), "SELECT count(*) FROM s.samples WHERE "+api.InSlice(space, slice)).Scan(&exact[i]))
	}

	// At half a percent of 50,000, the relative standard error is 6%.
	for sampling, allowed := range map[campaigns.Sampling]float64{{}: 0, campaigns.NewSampling(total, 150_000): .08} {
		judged := &api.JudgedBy{Schema: "s", Campaign: &loop.Campaign{Name: "c"}, Where: "true"}
		rows, err := db.QueryContext(t.Context(), sampling.Query(space, slices, judged, judged.Versions()))
		noError(t, err)

		counts := make([]float64, len(slices))
		for rows.Next() {
			var slice, n, latest int
			var version string
			noError(t, rows.Scan(&slice, &version, &n, &latest))
			counts[slice] += float64(n)
		}

		noError(t, rows.Err())
		noError(t, rows.Close())
		squares := 0.0
		for i := range slices {
			squares += math.Pow(counts[i]/exact[i]-1, 2)
		}
		typical := math.Sqrt(squares / float64(len(slices)-1))
		if t.Logf("%+v: relative error %.3f", sampling, typical); counts[0] != total || typical > allowed {
			t.Errorf("%+v: %v, want %v", sampling, counts, exact)
		}
	}
}
