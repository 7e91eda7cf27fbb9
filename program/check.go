package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
	spaces "hone/loop/space"
	"hone/media/annotation"
	"hone/media/mediafile"
	"hone/program/decline"
	"hone/program/placeholder"
)

// This file is the conformance checker for generators. It runs a program on one small test unit, several times, and
// reports a [Finding] for each check: one for each protocol [Rule], and others for determinism, seeds, speed and
// shutdown. check_gate.go does the same for gates.

// Finding is the outcome of one check of a program.
type Finding struct {
	Check string `json:"check"`
	OK    bool   `json:"ok"`
	// Warning marks behaviour that is allowed but probably unintended.
	Warning  bool   `json:"warning,omitempty"`
	Expected string `json:"expected"`
	Got      string `json:"got"`
	// Remedy is empty if no action is needed.
	Remedy string `json:"remedy"`
}

// Complete reports whether all checks ran, that is, none was skipped after an earlier failure. The speed is reported
// only in that case.
func Complete(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Check == checkSpeed })
}

// Maker is a generator that can be checked: a [Generator], or one implemented in Go.
type Maker interface {
	Describe() loop.Generator
	Make(ctx context.Context, u Unit, emit func(index uint64, members []loop.Member) error) error
}

// Checks that do not correspond to a Rule.
const (
	checkDescribes = "describes itself"
	checkEnds      = "ends with its input"
	checkLeaves    = "leaves no process behind"
	checkSpeed     = "speed"
)

// checkOf maps each rule to the check that fails when the rule is violated.
var checkOf = map[Rule]string{
	RuleDescription: checkDescribes,
	RuleMade:        "does its work",
	RuleTime:        "answers in time",
	RuleAlive:       "stays alive",
	RuleMessages:    "writes the protocol alone",
	RuleIndices:     "answers each sample once",
	RuleOutputs:     "has the outputs it describes",
	RuleFiles:       "leaves plain files in its directory",
}

// programRules are the rules that apply to every request to a program.
var programRules = []Rule{RuleMade, RuleTime, RuleAlive, RuleMessages, RuleIndices, RuleOutputs, RuleFiles}

// checker runs conformance checks and collects their findings.
type checker struct {
	ctx      context.Context
	findings []Finding
	// violations holds the first violation of each rule.
	violations map[Rule]*ProtocolViolation
	// otherErr is the first error that is not a protocol violation.
	otherErr error
	// annotatedSamples counts the samples whose annotation files were validated. annotationErr describes the first file
	// whose content does not match the format that its name declares.
	annotatedSamples int // at most testUnitSize
	annotationErr    error
	// imageErr describes a sample with images of which none is known to be the colour image.
	imageErr *loop.Error
	// unchecked names the files that gates do not read by default, and says how to check them.
	unchecked string
	// names maps each rule to the name of its check. It starts as a copy of checkOf.
	names map[Rule]string
	// space is the name of the space that the scenarios come from.
	space string
	// idleViolation returns the first violation that occurred between units.
	idleViolation func() *ProtocolViolation
	// firstPrint returns the first non-protocol line on standard output.
	firstPrint func() string
}

func (x *checker) add(f Finding) { x.findings = append(x.findings, f) }

// pass records a successful check.
func (x *checker) pass(check, expected, got string) {
	x.add(Finding{Check: check, OK: true, Expected: expected, Got: got})
}

// fail records a check that failed.
func (x *checker) fail(check, expected, got, remedy string) {
	x.add(Finding{Check: check, Expected: expected, Got: got, Remedy: remedy})
}

// warn records a check that passed with a warning.
func (x *checker) warn(check, expected, got, remedy string) {
	x.add(Finding{
		Check:    check,
		OK:       true,
		Warning:  true,
		Expected: expected,
		Got:      got,
		Remedy:   remedy,
	})
}

// recordError records err, and reports whether it is non-nil.
func (x *checker) recordError(err error) bool {
	if err == nil {
		return false
	}

	if violation, ok := errors.AsType[*ProtocolViolation](err); ok {
		if x.violations[violation.Rule] == nil {
			x.violations[violation.Rule] = violation
		}
	} else if x.otherErr == nil {
		x.otherErr = err
	}
	return true
}

// reportRules adds the findings for the per-unit rules. After a violation it reports only the failures, because
// nothing after the violation was observed.
func (x *checker) reportRules(rules []Rule, units int) {
	if violation := x.idleViolation(); violation != nil {
		x.recordError(violation)
	}

	for _, rule := range lists.SortedKeys(x.violations) {
		violation := x.violations[rule]
		x.fail(x.names[rule], violation.Expected, violation.gotWithStderr(), x.hint(rule, violation.Remedy))
	}

	if x.otherErr != nil {
		if loopsample.IsTooLarge(x.otherErr) {
			x.fail(x.names[RuleFiles], "samples within the size limit", x.otherErr.Error(), "write smaller files")
		} else {
			x.fail(x.names[RuleMade], "no error", x.otherErr.Error(), x.hint(RuleMade, ""))
		}
	}

	if len(x.violations) > 0 || x.otherErr != nil {
		return
	}

	for _, rule := range rules {
		if printed := x.firstPrint(); rule == RuleMessages && printed != "" {
			x.warn(x.names[rule], "nothing else on standard output", quoted(printed),
				"Hone logs it, which is harmless; print to standard error instead, so that it cannot corrupt a message")
			continue
		}
		x.pass(x.names[rule], "true of every unit", fmt.Sprintf("true of all %d units", units))
	}
}

// hint extends a remedy with the most common cause of failure during a check: the wrong space.
func (x *checker) hint(rule Rule, remedy string) string {
	if rule != RuleMade && rule != RuleAlive {
		return remedy
	}
	remedy = humanize.Optional("%s; ", remedy)
	if x.space != CheckSpace().Name { // the user has chosen the space
		return remedy + fmt.Sprintf("the program must work for every scenario of space %q", x.space)
	}
	return remedy + fmt.Sprintf(
		"the scenarios were of space %q: if the program is written for another, give it by --space FILE", x.space)
}

func newChecker(ctx context.Context) *checker {
	return &checker{
		ctx:           ctx,
		violations:    map[Rule]*ProtocolViolation{},
		names:         maps.Clone(checkOf),
		idleViolation: func() *ProtocolViolation { return nil },
		firstPrint:    func() string { return "" },
	}
}

// CheckGenerator runs a program on scenarios of the space and reports how it conforms to docs/generators.md.
// Checks that are skipped after an earlier failure are not listed. A fault of the program is a finding;
// the error is only that of ctx, or of closing the generator.
func CheckGenerator(ctx context.Context, o Options, space *loop.Space) ([]Finding, error) {
	x := newChecker(ctx)
	x.space = space.Name

	const check = "uses the factors"
	var warning string
	command, err := placeholder.ParseGenerator(o.Command)
	if err == nil {
		warning, err = command.CheckSpace(space, "dir")
	}
	if err != nil {
		x.fail(check, "placeholders that can be filled", err.Error(), x.hint(RuleMade, ""))
		return x.findings, nil
	} else if warning != "" && space.Name != CheckSpace().Name {
		x.warn(check, "a placeholder that passes each factor", warning, "")
	}

	generator, err := OpenGenerator(ctx, o)
	if err != nil {
		return notStarted(err), ctx.Err()
	}

	x.idleViolation = generator.pool.idleViolation
	x.firstPrint = generator.pool.firstPrinted
	d := generator.Describe()
	x.pass(checkDescribes, "a description with a version",
		fmt.Sprintf("version %s, outputs %v, deterministic %v", d.Version, generator.Outputs(), d.Deterministic))
	x.reportLoadTime(generator.pool)

	openFresh := func() (Maker, func() error, error) {
		second, err := OpenGenerator(ctx, o)
		if err != nil {
			return nil, nil, err
		}
		return second, second.Close, nil
	}

	if x.checkGeneration(generator, space, openFresh, programRules) {
		// These checks need a process that can make units.
		x.reportMemory(generator.pool)
		x.checkShutdown(generator.pool)
	}
	return x.findings, errors.Join(ctx.Err(), generator.Close())
}

// CheckMaker runs the checks of CheckGenerator that apply to a generator implemented in Go.
func CheckMaker(ctx context.Context, m Maker, space *loop.Space) ([]Finding, error) {
	x := newChecker(ctx)
	d := m.Describe()
	if loop.ValidName(d.Name) && d.Version != "" {
		x.pass(checkDescribes,
			"a name and a version", fmt.Sprintf("%s@%s, deterministic %v", d.Name, d.Version, d.Deterministic))
	} else {
		x.fail(checkDescribes, "a name and a version", fmt.Sprintf("%q and %q", d.Name, d.Version), "")
	}

	// A Go generator has no process to start afresh, so the same one is used again.
	maker := indexCheckingMaker{m}
	reuse := func() (Maker, func() error, error) { return maker, func() error { return nil }, nil }
	x.checkGeneration(maker, space, reuse, []Rule{RuleMade, RuleIndices})
	return x.findings, ctx.Err()
}

// indexCheckingMaker enforces RuleIndices on a Go generator: it must emit each requested sample exactly once.
type indexCheckingMaker struct{ Maker }

func (c indexCheckingMaker) Make(
	ctx context.Context, u Unit, emit func(index uint64, members []loop.Member) error,
) error {
	pending := u.pending()
	var mu sync.Mutex // the generator may emit from any goroutine
	err := c.Maker.Make(ctx, u, func(index uint64, members []loop.Member) error {
		mu.Lock()
		defer mu.Unlock()
		if err := markAnswered(&index, len(u.Samples), pending); err != nil {
			return err
		}
		return emit(index, members)
	})
	if err != nil {
		return err
	}

	n := len(u.Samples)
	return validateDone(done{Samples: &n}, n, pending)
}

// notStarted returns the findings for a program that failed to start.
func notStarted(err error) []Finding {
	f := Finding{Check: checkDescribes, Expected: "that it starts", Got: err.Error()}
	if violation, ok := errors.AsType[*ProtocolViolation](err); ok {
		f.Expected = violation.Expected
		f.Got = violation.gotWithStderr()
		f.Remedy = violation.Remedy
	}
	return []Finding{f}
}

// gotWithStderr returns what the program did, followed by the end of its standard error.
func (v *ProtocolViolation) gotWithStderr() string {
	return v.Got + humanize.Optional("; %s", v.sample) + humanize.Optional("; standard error ends with:\n%s", v.Last)
}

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
		digest, err := loop.SampleDigest(members)
		if err != nil {
			return RuleFiles.violated("members with names", err.Error())
		}

		mu.Lock()
		defer mu.Unlock()

		out[index] = digest
		x.unchecked = cmp.Or(x.unchecked, mediafile.Unchecked(members, nil))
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

		isAbsent := func(s loop.Scenario) bool { return s.Codes[f] == loop.Absent }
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
		Domain:   loop.Train,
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
			Seed:     loop.SampleSeed(testSeed, name),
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
		u.Samples[i].Seed = loop.SampleSeed(testSeed, loop.Name{Round: 1, Index: u.Samples[i].Index, Attempt: 1})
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

// CheckSpace returns the space of the transcripts in docs/reference/protocol.md, for programs without a space.
// It has a categorical, a numeric and a conditional factor, and a derived label.
func CheckSpace() *loop.Space {
	return &loop.Space{
		Name:    "check",
		Version: 1,
		Factors: []loop.Factor{
			{
				Name:   "light",
				Kind:   loop.Categorical,
				Levels: []loop.Level{{Name: "low", Target: 0.3}, {Name: "day", Target: 0.7}},
			},
			{
				Name: "distance",
				Kind: loop.Numeric,
				Levels: []loop.Level{
					{Name: "[0,5)", Target: 0.5, High: 5},
					{Name: "[5,10)", Target: 0.5, Low: 5, High: 10},
				},
			},
			{
				Name:   "glove",
				Kind:   loop.Categorical,
				Levels: []loop.Level{{Name: "no", Target: 0.5}, {Name: "yes", Target: 0.5}},
			},
			{
				Name:   "glove_colour",
				Kind:   loop.Categorical,
				When:   &loop.LevelSet{Factor: 2, Levels: []int{1}}, // glove is yes
				Levels: []loop.Level{{Name: "blue", Target: 0.5}, {Name: "orange", Target: 0.5}},
			},
		},
		// visible is no if light is low, and otherwise yes.
		Derived: []loop.Derived{{
			Name:      "visible",
			Levels:    []string{"no", "yes"},
			Otherwise: 1,
			Rules:     []loop.DerivedRule{{When: []loop.LevelSet{{Factor: 0, Levels: []int{0}}}, Level: 0}},
		}},
	}
}
