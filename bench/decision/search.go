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
	"hone/loop"
)

// search times exact slice discovery on ten million rows, from scratch and incrementally. It also times the SliceLine
// objective on Adult, and compares it with the sliceline package if a Python is given.
type search struct{}

func (search) name() string { return "search" }

func (search) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	var adult []measure.Measure
	var err error
	if o.adult == "" {
		fmt.Fprintln(o.log, "search: without --adult FILE the search over Adult is left out")
	} else if adult, err = searchAdult(ctx, o); err != nil {
		return nil, err
	}
	many, err := searchMany(ctx, o)
	return append(adult, many...), err
}

// parallel runs do on every core.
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
	manyRows, manyMore      = 10_000_000, 10_000
	manyFactors, manyLevels = 20, 20
)

var manyPlanted = []loop.Slice{{{Factor: 0, Level: 3}, {Factor: 5, Level: 7}}, {{Factor: 2, Level: 1}, {Factor: 9, Level: 9}, {Factor: 14, Level: 0}},
	{{Factor: 7, Level: 19}, {Factor: 8, Level: 18}}, {{Factor: 11, Level: 4}, {Factor: 12, Level: 4}, {Factor: 19, Level: 5}}}

// manyTable draws rows by integer arithmetic alone.
func manyTable(space *loop.Space, from, n int) *loop.Rows {
	r := &loop.Rows{Space: space, Codes: make([][]loop.Code, manyFactors), Error: make([]float64, n), Each: parallel}
	draw := func(row, salt int) uint64 {
		x := uint64(row)*0x9E3779B97F4A7C15 + uint64(salt)*0xBF58476D1CE4E5B9
		x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
		x = (x ^ x>>27) * 0x94D049BB133111EB
		return x ^ x>>31
	}
	parallel(manyFactors, func(f int) {
		r.Codes[f] = make([]loop.Code, n)
		for i := range r.Codes[f] {
			r.Codes[f][i] = loop.Code(draw(from+i, f+1) >> 32 * manyLevels >> 32)
		}
	})
	for i := range r.Error {
		rate := uint64(5)
		for _, slice := range manyPlanted {
			in := true
			for _, p := range slice {
				in = in && int(r.Codes[p.Factor][i]) == p.Level
			}
			if in {
				rate = 20
			}
		}
		if draw(from+i, 0)>>32*100>>32 < rate {
			r.Error[i] = 1
		}
	}
	return r
}

func searchMany(ctx context.Context, o *options) ([]measure.Measure, error) {
	space := &loop.Space{Name: "many"}
	for f := range manyFactors {
		factor := loop.Factor{Name: fmt.Sprint("f", f), Kind: loop.Categorical}
		for l := range manyLevels {
			factor.Levels = append(factor.Levels, loop.Level{Name: fmt.Sprint("l", l)})
		}
		space.Factors = append(space.Factors, factor)
	}
	size := measure.OrQuick(manyRows, manyMore)
	rows := manyTable(space, 0, size)
	runtime.GC()
	var base runtime.MemStats
	runtime.ReadMemStats(&base)
	peak := watchHeap(ctx)
	start := time.Now()
	counted, err := rows.Count(loop.DefaultSearch())
	if err != nil {
		return nil, err
	}
	survey := counted.Survey()
	nothing := time.Since(start)
	found := 0
	for _, slice := range manyPlanted {
		if slices.ContainsFunc(survey.Findings, func(f loop.Finding) bool { return f.Slice.Equal(slice) }) {
			found++
		}
	}
	fmt.Fprintf(o.log, "search: %d of %d planted slices, %d found, tested %v (%.1f s)\n", found, len(manyPlanted), len(survey.Findings), survey.Tested, nothing.Seconds())
	// One update is too noisy, so time several.
	var took []float64
	for i := range measure.OrQuick(5, 1) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		more := manyTable(space, size+i*manyMore, manyMore)
		start := time.Now()
		if err := counted.Add(more); err != nil {
			return nil, err
		}
		survey = counted.Survey()
		took = append(took, time.Since(start).Seconds()*1000)
	}
	mean, lower, upper := measure.Interval(took)
	heap := float64(peak()) / (1 << 30)
	cores := fmt.Sprintf("%d rows, %d factors of %d levels, order 3; %d cores", size, manyFactors, manyLevels, runtime.GOMAXPROCS(0))
	out := []measure.Measure{
		measure.Measure{Name: "search/many/from nothing", Value: nothing.Seconds(), Unit: "s", Note: cores}.WithGoal(nothing <= 8*time.Second, "<= 8"),
		measure.Measure{Name: "search/many/after more rows", Value: mean, Unit: "ms", Note: fmt.Sprintf("incremental search after %d new rows", manyMore)}.
			Within(lower, upper).WithGoal(mean <= 250, "<= 250"),
		measure.Measure{Name: "search/many/memory", Value: heap, Unit: "GiB", Note: "peak heap, including the rows"}.WithGoal(heap <= 3, "<= 3"),
		measure.Measure{Name: "search/many/planted found", Value: float64(found) / float64(len(manyPlanted))}.WithGoal(found == len(manyPlanted), "1"),
	}
	return out, nil
}

// watchHeap samples memory use until the returned function is called, which returns the peak.
func watchHeap(ctx context.Context) func() uint64 {
	ctx, stop := context.WithCancel(ctx)
	largest, done := uint64(0), make(chan struct{})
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

// The objective over Adult.
const (
	adultAlpha   = .95
	adultSupport = .01
	adultTop     = 10
)

func searchAdult(ctx context.Context, o *options) ([]measure.Measure, error) {
	rows, err := readAdult(o.adult)
	if err != nil {
		return nil, err
	}
	columns := 0
	for f := range rows.Space.Factors {
		columns += len(rows.Space.Factors[f].Levels)
	}
	goal := loop.Objective{Alpha: adultAlpha, Support: int(math.Ceil(adultSupport * float64(len(rows.Error)))), Top: adultTop}
	timed := func(goal loop.Objective) ([]loop.ScoredSlice, float64, []float64, error) {
		var best []loop.ScoredSlice
		var took []float64
		for range measure.OrQuick(20, 1) {
			start := time.Now()
			if best, err = rows.Best(goal); err != nil {
				return nil, 0, nil, err
			}
			took = append(took, time.Since(start).Seconds()*1000)
		}
		return best, slices.Sorted(slices.Values(took))[len(took)/2], took, nil
	}
	best, median, took, err := timed(goal)
	if err != nil {
		return nil, err
	}
	for i, s := range best {
		fmt.Fprintf(o.log, "search: adult %2d: %.6f, %d rows, %.0f errors: %s\n", i+1, s.Score, s.Rows, s.Errors, rows.Space.Describe(s.Slice))
	}
	_, lower, upper := measure.Interval(took)
	out := []measure.Measure{measure.Measure{Name: "search/adult/top 10 of all depths", Value: median, Unit: "ms",
		Note: fmt.Sprintf("%d one-hot columns, %d rows, support %d, alpha %v, one core; median of %d", columns, len(rows.Error), goal.Support, adultAlpha, len(took))}.
		Within(lower, upper).WithGoal(median <= 40, "<= 40")}
	goal.Depth = 3
	shallow, median, took, err := timed(goal)
	if err != nil {
		return nil, err
	}
	_, lower, upper = measure.Interval(took)
	m := measure.Measure{Name: "search/adult/top 10 of depth 3", Value: median, Unit: "ms"}.Within(lower, upper)
	if o.python == "" {
		fmt.Fprintln(o.log, "search: without --python COMMAND the package sliceline is not run beside it")
		return append(out, m), nil
	}
	scores, millis, err := runPeer(ctx, o, rows, goal)
	if err != nil {
		return nil, err
	}
	if len(scores) != len(shallow) {
		return nil, fmt.Errorf("sliceline has %d slices, Hone %d", len(scores), len(shallow))
	}
	furthest := 0.0
	for i := range scores {
		furthest = max(furthest, math.Abs(scores[i]-shallow[i].Score))
	}
	m = m.Against(millis)
	faster := millis / median
	return append(out, m,
		measure.Measure{Name: "search/adult/times faster than sliceline", Value: faster, Note: "sliceline from PyPI on the same errors, depth 3, in the same run"}.WithGoal(faster >= 50, ">= 50"),
		measure.Measure{Name: "search/adult/largest difference of scores", Value: furthest}.WithGoal(furthest <= 1e-9, "<= 1e-9")), nil
}

// runPeer writes the table for the sliceline script in bench/peers, runs it, and returns its scores and milliseconds.
func runPeer(ctx context.Context, o *options, rows *loop.Rows, goal loop.Objective) (scores []float64, millis float64, err error) {
	file, err := os.CreateTemp("", "adult-*.csv")
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, os.Remove(file.Name())) }()
	if err := errors.Join(file.Close(), writeCodes(file.Name(), rows)); err != nil {
		return nil, 0, err
	}
	said, err := o.ask(ctx, "bench/peers/sliceline_peer.py", file.Name(),
		fmt.Sprint(goal.Alpha), fmt.Sprint(goal.Support), fmt.Sprint(goal.Top), fmt.Sprint(goal.Depth))
	if err != nil {
		return nil, 0, err
	}
	for _, word := range strings.Fields(said) {
		x, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return nil, 0, fmt.Errorf("bench/peers/sliceline_peer.py printed %q", said)
		}
		scores = append(scores, x)
	}
	if len(scores) == 0 {
		return nil, 0, errors.New("bench/peers/sliceline_peer.py printed nothing")
	}
	return scores[1:], scores[0], nil
}

// readAdult reads the training split. A row is an error if a fitted logistic regression misclassifies it.
func readAdult(path string) (*loop.Rows, error) {
	table, err := readTable(adultFiles(path)[0])
	if err != nil {
		return nil, err
	}
	r, err := binned(table)
	if err != nil {
		return nil, err
	}
	label := incomeLabels(table)
	r.Error = make([]float64, len(table))
	for i, likely := range fitted(r, label) {
		if likely >= .5 != (label[i] == 1) {
			r.Error[i] = 1
		}
	}
	return r, nil
}
