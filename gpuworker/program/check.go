package program

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"hone/gpuworker/program/placeholder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
	"hone/loop/space"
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
	if loopsample.ValidName(d.Name) && d.Version != "" {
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

// CheckSpace returns the space of the transcripts in docs/reference/protocol.md, for programs without a space.
// It has a categorical, a numeric and a conditional factor, and a derived label.
func CheckSpace() *loop.Space {
	return &loop.Space{
		Name:    "check",
		Version: 1,
		Factors: []loop.Factor{
			{
				Name:   "light",
				Kind:   space.Categorical,
				Levels: []loop.Level{{Name: "low", Target: 0.3}, {Name: "day", Target: 0.7}},
			},
			{
				Name: "distance",
				Kind: space.Numeric,
				Levels: []loop.Level{
					{Name: "[0,5)", Target: 0.5, High: 5},
					{Name: "[5,10)", Target: 0.5, Low: 5, High: 10},
				},
			},
			{
				Name:   "glove",
				Kind:   space.Categorical,
				Levels: []loop.Level{{Name: "no", Target: 0.5}, {Name: "yes", Target: 0.5}},
			},
			{
				Name:   "glove_colour",
				Kind:   space.Categorical,
				When:   &space.LevelSet{Factor: 2, Levels: []int{1}}, // glove is yes
				Levels: []loop.Level{{Name: "blue", Target: 0.5}, {Name: "orange", Target: 0.5}},
			},
		},
		// visible is no if light is low, and otherwise yes.
		Derived: []space.Derived{{
			Name:      "visible",
			Levels:    []string{"no", "yes"},
			Otherwise: 1,
			Rules:     []space.DerivedRule{{When: []space.LevelSet{{Factor: 0, Levels: []int{0}}}, Level: 0}},
		}},
	}
}
