package decision

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hone/bench/measure"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/evidence"
	loopspace "hone/loop/space"
)

// search times exact slice discovery on ten million rows. It also times the SliceLine objective on Adult, and compares
// it with the sliceline package if a Python is given. SliceLine is a published method that ranks slices by their errors
// and size, and Adult is the UCI census data set.
type search struct{}

func (search) name() string { return "search" }

func (search) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	var adult []measure.Measure
	if o.adult == "" {
		fmt.Fprintln(o.log, "search: without --adult FILE the search over Adult is left out")
	} else {
		var err error
		adult, err = searchAdult(ctx, o)
		if err != nil {
			return nil, err
		}
	}

	large, err := searchLarge(ctx, o)
	return append(adult, large...), err
}

// parallel calls do for each i below n, on all cores.
func parallel(n int, do func(i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	group.Wait()
}

// The synthetic table: 5 % of its rows fail, 20 % of those in four planted slices.
const (
	largeRows    = 10_000_000
	quickRows    = 1000
	largeFactors = 20
	largeLevels  = 20
)

var largePlanted = []loop.Slice{
	{{Factor: 0, Level: 3}, {Factor: 5, Level: 7}},
	{{Factor: 2, Level: 1}, {Factor: 9, Level: 9}, {Factor: 14, Level: 0}},
	{{Factor: 7, Level: 19}, {Factor: 8, Level: 18}},
	{{Factor: 11, Level: 4}, {Factor: 12, Level: 4}, {Factor: 19, Level: 5}},
}

// largeTable draws n rows. Each is a hash of its number, by integer arithmetic alone.
func largeTable(space *loop.Space, n int) *evidence.Rows {
	r := &evidence.Rows{Space: space, Codes: make([][]loop.Code, largeFactors), Error: make([]float64, n), Each: parallel}

	// draw is the SplitMix64 hash, and below maps a hash evenly to the numbers below limit.
	below := func(hash, limit uint64) uint64 { return ((hash >> 32) * limit) >> 32 }
	draw := func(row, salt int) uint64 {
		x := uint64(row)*0x9E3779B97F4A7C15 + uint64(salt)*0xBF58476D1CE4E5B9
		x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
		x = (x ^ x>>27) * 0x94D049BB133111EB
		return x ^ x>>31
	}
	parallel(largeFactors, func(f int) {
		r.Codes[f] = make([]loop.Code, n)
		for i := range r.Codes[f] {
			r.Codes[f][i] = loop.Code(below(draw(i, f+1), largeLevels))
		}
	})

	for i := range r.Error {
		failingPercent := uint64(5)
		for _, slice := range largePlanted {
			in := true
			for _, p := range slice {
				in = in && int(r.Codes[p.Factor][i]) == p.Level
			}
			if in {
				failingPercent = 20
			}
		}

		if below(draw(i, 0), 100) < failingPercent {
			r.Error[i] = 1
		}
	}

	return r
}

// searchLarge times slice discovery on the synthetic table.
func searchLarge(ctx context.Context, o *options) ([]measure.Measure, error) {
	space := &loop.Space{Name: "many"}
	for f := range largeFactors {
		factor := loop.Factor{Name: fmt.Sprint("f", f), Kind: loopspace.Categorical}
		for l := range largeLevels {
			factor.Levels = append(factor.Levels, loop.Level{Name: fmt.Sprint("l", l)})
		}
		space.Factors = append(space.Factors, factor)
	}

	size := measure.OrQuick(largeRows, quickRows)
	rows := largeTable(space, size)
	runtime.GC()
	var base runtime.MemStats
	runtime.ReadMemStats(&base)
	peak := watchHeap(ctx)
	start := time.Now()
	survey, err := rows.Survey(evidence.DefaultSearch())
	if err != nil {
		return nil, err
	}

	fromScratch := time.Since(start)

	found := 0
	for _, slice := range largePlanted {
		if slices.ContainsFunc(survey.Findings, func(f evidence.Finding) bool { return f.Slice.Equal(slice) }) {
			found++
		}
	}

	fmt.Fprintf(o.log, "search: %d of %d planted slices, %d found, tested %v (%.1f s)\n",
		found, len(largePlanted), len(survey.Findings), survey.Tested, fromScratch.Seconds())

	heap := float64(peak()) / (1 << 30)
	setup := fmt.Sprintf("%s rows, %d factors of %d levels, up to 3 conditions; %d cores",
		humanize.Thousands(size), largeFactors, largeLevels, runtime.GOMAXPROCS(0))
	out := []measure.Measure{
		measure.Measure{
			Name:  "search/many/from nothing",
			Value: fromScratch.Seconds(),
			Unit:  "s",
			Note:  setup,
		}.WithGoal(fromScratch <= 8*time.Second, "<= 8"),
		measure.Measure{
			Name:  "search/many/memory",
			Value: heap,
			Unit:  "GiB",
			Note:  "peak heap, including the rows",
		}.WithGoal(heap <= 3, "<= 3"),
		measure.Measure{
			Name:  "search/many/planted found",
			Value: float64(found) / float64(len(largePlanted)),
		}.WithGoal(found == len(largePlanted), "1"),
	}

	return out, nil
}

// watchHeap samples memory use until the returned function is called, which returns the peak.
func watchHeap(ctx context.Context) func() uint64 {
	ctx, stop := context.WithCancel(ctx)
	largest := uint64(0)
	done := make(chan struct{})
	go func() {
		defer close(done)

		for {
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			largest = max(largest, m.Sys-m.HeapReleased)
			select {
			case <-ctx.Done():
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()

	return func() uint64 {
		stop()
		<-done
		return largest
	}
}

// The objective over Adult: the weight of a slice's errors against its size, the least share of the rows that a slice
// needs, and the number of slices to find.
const (
	adultAlpha   = .95
	adultSupport = .01
	adultTop     = 10
)

// slicelineDepth returns the most conditions that a slice has in comparisons with the package sliceline.
func slicelineDepth() int { return measure.OrQuick(3, 2) }

// searchAdult times the search for the best slices of Adult by SliceLine's objective.
func searchAdult(ctx context.Context, o *options) ([]measure.Measure, error) {
	rows, err := readAdult(o.adult)
	if err != nil {
		return nil, err
	}

	columns := 0
	for f := range rows.Space.Factors {
		columns += len(rows.Space.Factors[f].Levels)
	}

	objective := evidence.Objective{
		Alpha:   adultAlpha,
		Support: int(math.Ceil(adultSupport * float64(len(rows.Error)))),
		Top:     adultTop,
	}

	// timed repeats a search. It returns the best slices, the median time and all times, in milliseconds.
	timed := func(objective evidence.Objective) ([]evidence.ScoredSlice, float64, []float64, error) {
		var best []evidence.ScoredSlice
		var durations []float64
		for range measure.OrQuick(20, 1) {
			start := time.Now()
			best, err = rows.Best(objective)
			if err != nil {
				return nil, 0, nil, err
			}
			durations = append(durations, time.Since(start).Seconds()*1000)
		}
		return best, slices.Sorted(slices.Values(durations))[len(durations)/2], durations, nil
	}
	best, median, durations, err := timed(objective)
	if err != nil {
		return nil, err
	}

	for i, s := range best {
		fmt.Fprintf(o.log, "search: adult %2d: %.6f, %d rows, %.0f errors: %s\n",
			i+1, s.Score, s.Rows, s.Errors, rows.Space.Describe(s.Slice))
	}

	_, lower, upper := measure.Interval(durations)
	out := []measure.Measure{measure.Measure{
		Name:  "search/adult/top 10 of all depths",
		Value: median,
		Unit:  "ms",
		Note: fmt.Sprintf("%d one-hot columns, %s rows, support %d, alpha %v, one core; median of %d",
			columns, humanize.Thousands(len(rows.Error)), objective.Support, adultAlpha, len(durations)),
	}.
		Within(lower, upper).WithGoal(median <= 40, "<= 40")}

	// Repeat with slices of up to three predicates, and compare time and scores with the package sliceline.
	objective.Depth = slicelineDepth()
	shallow, median, durations, err := timed(objective)
	if err != nil {
		return nil, err
	}

	_, lower, upper = measure.Interval(durations)
	m := measure.Measure{Name: "search/adult/top 10 of depth 3", Value: median, Unit: "ms"}.Within(lower, upper)
	if o.python == "" {
		fmt.Fprintln(o.log, "search: without --python COMMAND the package sliceline is not run beside it")
		return append(out, m), nil
	}

	scores, millis, err := runPeer(ctx, o, rows, objective)
	if err != nil {
		return nil, err
	}
	if len(scores) != len(shallow) {
		return nil, fmt.Errorf("sliceline has %d slices, Hone %d", len(scores), len(shallow))
	}

	maxDifference := 0.0
	for i := range scores {
		maxDifference = max(maxDifference, math.Abs(scores[i]-shallow[i].Score))
	}

	m = m.Against(millis)
	speedup := millis / median
	return append(out, m,
		measure.Measure{
			Name:  "search/adult/times faster than sliceline",
			Value: speedup,
			Note:  "sliceline from PyPI on the same errors, depth 3, in the same run",
		}.WithGoal(speedup >= 50, ">= 50"),
		measure.Measure{
			Name:  "search/adult/largest difference of scores",
			Value: maxDifference,
		}.WithGoal(maxDifference <= 1e-9, "<= 1e-9")), nil
}

// runPeer writes the table for the sliceline script in bench/peers, runs it, and returns its scores and milliseconds.
func runPeer(
	ctx context.Context, o *options, rows *evidence.Rows, objective evidence.Objective,
) (scores []float64, millis float64, err error) {
	file, err := os.CreateTemp("", "adult-*.csv")
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, os.Remove(file.Name())) }()

	if err := errors.Join(file.Close(), writeCodes(file.Name(), rows)); err != nil {
		return nil, 0, err
	}
	output, err := o.runScript(ctx, "bench/peers/sliceline_peer.py", file.Name(),
		fmt.Sprint(objective.Alpha), fmt.Sprint(objective.Support),
		fmt.Sprint(objective.Top), fmt.Sprint(objective.Depth))
	if err != nil {
		return nil, 0, err
	}

	for _, word := range strings.Fields(output) {
		x, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return nil, 0, fmt.Errorf("bench/peers/sliceline_peer.py printed %q", output)
		}
		scores = append(scores, x)
	}

	if len(scores) == 0 {
		return nil, 0, errors.New("bench/peers/sliceline_peer.py printed nothing")
	}

	// The script prints its time first, and then the scores.
	return scores[1:], scores[0], nil
}

// readAdult reads the training split. A row is an error if a fitted logistic regression misclassifies it.
func readAdult(path string) (*evidence.Rows, error) {
	table, err := readTable(adultFiles(path)[0])
	if err != nil {
		return nil, err
	}

	r, err := binnedRows(table)
	if err != nil {
		return nil, err
	}

	label := incomeLabels(table)
	r.Error = make([]float64, len(table))
	for i, probability := range fitLogistic(r, label) {
		predictsHighIncome := probability >= .5
		hasHighIncome := label[i] == 1
		if predictsHighIncome != hasHighIncome {
			r.Error[i] = 1
		}
	}
	return r, nil
}
