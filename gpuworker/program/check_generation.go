package program

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hone/dataset/media/annotation"
	"hone/dataset/media/mediafile"
	"hone/gpuworker/program/decline"
	"hone/internal/invalid"
	"hone/loop"
	loopsample "hone/loop/sample"
	spaces "hone/loop/space"
)

// Parameters of the test unit.
const (
	testUnitSize       = 8
	testFirstIndex     = 100 // the first index; not 0, to catch a program that assumes so
	testSeed           = 20260101
	maxThroughputUnits = 8
)

// throughputDuration is the approximate duration of the throughput measurement.
const throughputDuration = 2 * time.Second

// digests is the result of a unit: the digest of each sample, by index.
type digests map[uint64]loop.Digest

// makeUnit makes a unit, and returns its samples' digests and whether it succeeded. It records any error.
func (x *checker) makeUnit(m Maker, u Unit) (digests, bool) {
	out := digests{}
	var mu sync.Mutex // the generator may emit from any goroutine
	u.Failed = func(index uint64, cause error) error {
		if decline.Is(cause) {
			return nil
		}
		return fmt.Errorf("sample %d: %w", index, cause)
	}

	err := m.Make(x.ctx, u, func(index uint64, members []loop.Member) error {
		digest, err := loopsample.SampleDigest(members)
		if err != nil {
			return RuleFiles.violated("members with names", err.Error())
		}

		mu.Lock()
		defer mu.Unlock()

		out[index] = digest
		x.unchecked = cmp.Or(x.unchecked, mediafile.Unchecked(members, mediafile.WithGate(nil)))
		if annotation.HasImages(members) {
			x.imageErr = cmp.Or(x.imageErr, annotation.RequireImage(members))
		}

		hasAnnotations := slices.ContainsFunc(members, func(m loop.Member) bool {
			return annotation.KindOf(m.Ext) != ""
		})
		if hasAnnotations && x.annotatedSamples < testUnitSize && x.annotationErr == nil {
			x.annotatedSamples++
			x.annotationErr = annotation.CheckAll(members)
		}
		return nil
	})

	return out, !x.recordError(err)
}

// reportAnnotations reports whether files have the format that their names declare. A mismatch is only a warning: the
// file is still usable for training if its reader knows the format.
func (x *checker) reportAnnotations() {
	const check = "files are what their names declare"
	const expected = "boxes in boxes.json, a mask in mask.png, and so on"
	if x.annotatedSamples == 0 {
		return
	}

	if problem, ok := invalid.As(x.annotationErr); ok {
		x.warn(check, expected, problem.Field+": "+problem.Problem,
			problem.Remedy+"; or give the file another name, and exports with labels do without it")
		return
	}
	x.pass(check, expected, fmt.Sprintf("true of all %d samples", x.annotatedSamples))
}

// checkGeneration runs a generator on units drawn from a space, and reports whether it succeeded. openFresh starts a
// second instance of the generator, and rules lists the rules to report as passed if nothing violates them.
func (x *checker) checkGeneration(
	maker Maker, space *loop.Space, openFresh func() (Maker, func() error, error), rules []Rule,
) bool {
	x.space = space.Name
	testUnit, hasAbsentFactor, err := drawTestUnit(space)
	if err != nil {
		x.fail(x.names[RuleMade], "scenarios of the space", err.Error(), "")
		return false
	}

	runs, ok := x.runTrials(maker, testUnit, openFresh)

	if ok && len(runs.first)+len(runs.reseeded) == 0 {
		ok = !x.recordError(errors.New("it declined every sample"))
	}

	// Measure the throughput.
	units := trialCount
	samples := 0
	start := time.Now()
	for i := 0; ok && i < maxThroughputUnits && time.Since(start) < throughputDuration; i++ {
		_, ok = x.makeUnit(maker, testUnit)
		units++
		samples += len(testUnit.Samples)
	}
	elapsed := time.Since(start)

	x.reportRules(rules, units)
	if !ok {
		return false
	}

	x.reportAnnotations()
	if x.imageErr != nil {
		x.warn("has one colour image", "an image for gates, reports and exports", x.imageErr.Problem, x.imageErr.Remedy)
	}
	if x.unchecked != "" {
		problem, remedy, _ := strings.Cut(x.unchecked, ". ")
		x.warn("has files that gates read", "an image, labels and text", problem+" by default", remedy)
	}
	if hasAbsentFactor {
		x.pass("takes absent factors", "samples also where a conditional factor is absent", "samples with and without")
	}

	x.checkDeterminism(maker.Describe().Deterministic, testUnit, runs.first, []rerun{
		{"in the same process", runs.repeated},
		{"in another order", runs.reversed},
		{"in a fresh process", runs.fresh},
	})
	x.checkSeeds(testUnit, runs.first, runs.reseeded)
	x.pass(checkSpeed, "for information", fmt.Sprintf("%s samples/s in one process; the first unit of %d took %s",
		perSecond(samples, elapsed), len(testUnit.Samples), runs.firstElapsed.Round(time.Millisecond)))
	return true
}

// trials holds the results of making the test unit in trialCount ways.
type trials struct {
	first, repeated, reversed, reseeded, fresh digests
	firstElapsed                               time.Duration
}

const trialCount = 5

// runTrials makes the unit in each way, and stops at the first failure.
func (x *checker) runTrials(maker Maker, u Unit, openFresh func() (Maker, func() error, error)) (runs trials, ok bool) {
	start := time.Now()
	runs.first, ok = x.makeUnit(maker, u)
	runs.firstElapsed = time.Since(start)

	if ok {
		runs.repeated, ok = x.makeUnit(maker, u)
	}
	if ok {
		runs.reversed, ok = x.makeUnit(maker, reversed(u))
	}
	if ok {
		runs.reseeded, ok = x.makeUnit(maker, reseeded(u))
	}
	if !ok {
		return runs, false
	}

	second, closeFresh, err := openFresh()
	if err == nil {
		runs.fresh, ok = x.makeUnit(second, u)
		err = closeFresh()
	}
	return runs, !x.recordError(err) && ok
}

// rerun is the result of making the same unit again.
type rerun struct {
	where   string
	digests digests
}

// checkDeterminism checks determinism: the same seeds must give the same bytes.
func (x *checker) checkDeterminism(deterministic bool, u Unit, first digests, reruns []rerun) {
	const check = "same seed, same bytes"
	const expected = "the same bytes whenever a unit is made again"
	const notPromised = "for information: deterministic is not promised"
	for _, run := range reruns {
		for i := range u.Samples {
			index := u.Samples[i].Index
			if first[index] == run.digests[index] {
				continue
			}

			got := fmt.Sprintf("sample %d with other bytes %s", index, run.where)
			if deterministic {
				x.fail(check, expected, got, "take everything random from the sample's own seed, not from the clock, "+
					"a global generator or earlier samples; or leave deterministic out of the description")
			} else {
				x.pass(check, notPromised, got)
			}
			return
		}
	}

	got := "the same in the same process, in another order, and in a fresh process"
	if !deterministic {
		x.pass(check, notPromised, got+`; if that holds on every machine, say "deterministic":true`)
		return
	}
	x.pass(check, expected, got)
}

// checkSeeds checks that a different seed gives different bytes.
func (x *checker) checkSeeds(u Unit, first, reseededRun digests) {
	const check = "another seed, other bytes"
	const expected = "another sample of the same scenario"
	for i := range u.Samples {
		index := u.Samples[i].Index
		if digest, isMade := first[index]; isMade && digest == reseededRun[index] {
			x.warn(check, expected, fmt.Sprintf("sample %d with the same bytes", index),
				"seed all randomness with the sample's seed; otherwise all samples of a scenario are duplicates")
			return
		}
	}
	x.pass(check, expected, fmt.Sprintf("%d of %d differ", len(first), len(first)))
}

// checkShutdown checks that an idle program shuts down cleanly when Hone stops it.
func (x *checker) checkShutdown(p *pool) {
	process, err := p.acquire(x.ctx)
	if err != nil {
		x.fail(checkEnds, "a process", err.Error(), "")
		return
	}

	result := process.stop()
	f := Finding{
		Check:    checkEnds,
		OK:       result.signalled == "", // it needed no signal
		Expected: fmt.Sprintf("its end within %v after that of standard input", p.o.grace),
		Got:      "its end after " + result.elapsed.Round(100*time.Microsecond).String(),
	}
	if !f.OK {
		f.Got += " and " + result.signalled
		f.Remedy = "read standard input until it ends, then exit; stop any threads that keep the process alive"
	}
	x.add(f)

	f = Finding{
		Check:    checkLeaves,
		OK:       !process.survivors,
		Expected: "that all it has started ends with it",
		Got:      "nothing is left",
	}
	if !f.OK {
		f.Got = "processes in its group that live on (they were killed)"
		f.Remedy = "stop child processes, and wait for them, before the program exits"
	}
	x.add(f)
}

// drawTestUnit draws the test unit. absent reports that a conditional factor is absent in one of its scenarios and
// present in another. It draws far more scenarios than the unit needs, in order to find such a pair.
func drawTestUnit(space *loop.Space) (u Unit, absent bool, err error) {
	space = spaces.WithoutCamera(space)
	drawn, err := space.Draw(nil, 256, testSeed)
	if err != nil {
		return u, false, err
	}

	// The unit takes the first scenarios. Make sure that they show one conditional factor both absent and present.
	for f := range space.Factors {
		if space.Factors[f].When == nil {
			continue
		}

		isAbsent := func(s loop.Scenario) bool { return s.Codes[f] == spaces.Absent }
		absentAt := slices.IndexFunc(drawn, isAbsent)
		presentAt := slices.IndexFunc(drawn, func(s loop.Scenario) bool { return !isAbsent(s) })
		if absentAt >= 0 && presentAt >= 0 {
			later := max(presentAt, absentAt) // the earlier of the two is drawn[0]
			drawn[1], drawn[later] = drawn[later], drawn[1]
			absent = true
			break
		}
	}

	unitID := loop.Unit{
		Campaign: "check",
		Domain:   loopsample.Train,
		Round:    1,
		First:    testFirstIndex,
		Count:    testUnitSize,
	}
	u = Unit{ID: unitID.ID(), Campaign: unitID.Campaign, CampaignSeed: testSeed, Space: space}
	for i := range unitID.Count {
		name := unitID.Name(i)
		u.Samples = append(u.Samples, Sample{
			Index:    name.Index,
			Scenario: drawn[i],
			Seed:     loopsample.SampleSeed(testSeed, name),
		})
	}

	return u, absent, nil
}

func reversed(u Unit) Unit {
	u.Samples = slices.Clone(u.Samples)
	slices.Reverse(u.Samples)
	return u
}

// reseeded is the next attempt at a unit: the same scenarios, other seeds.
func reseeded(u Unit) Unit {
	u.Samples = slices.Clone(u.Samples)
	for i := range u.Samples {
		u.Samples[i].Seed = loopsample.SampleSeed(testSeed, loop.Name{Round: 1, Index: u.Samples[i].Index, Attempt: 1})
	}
	return u
}

// perSecond formats a rate, with two significant digits if it is below 10.
func perSecond(n int, elapsed time.Duration) string {
	rate := float64(n) / elapsed.Seconds()
	if rate < 10 {
		return strconv.FormatFloat(rate, 'g', 2, 64)
	}
	return strconv.FormatFloat(rate, 'f', 0, 64)
}
