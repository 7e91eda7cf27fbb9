package program

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// CheckGate runs a gate program on samples and reports how it conforms to docs/generators.md. The program's faults are
// findings; the error is that of ctx, or of closing the gate.
func CheckGate(ctx context.Context, o Options, samples []TestSample) ([]Finding, error) {
	x := newChecker(ctx)
	// The checker is shared with generators. Word two of its rules for gates.
	x.names[RuleOutputs] = "has the scores it describes"
	x.names[RuleFiles] = "leaves the samples' files alone"
	g, err := OpenGate(ctx, o)
	if err != nil {
		return notStarted(err), ctx.Err()
	}

	// Have the gate check that the samples' files stay unchanged, and let the checker see what the pool has observed
	// of the program between requests and on standard output.
	g.verifyFiles = true
	x.idleViolation = g.pool.idleViolation
	x.firstPrint = g.pool.firstPrinted
	x.pass(checkDescribes,
		"a description with a version", fmt.Sprintf("version %s, scores %v", g.Version(), g.pool.description.Scores))

	// A gate that requires a parameter cannot judge anything here, because only a campaign supplies parameters.
	required, requiresParameter := lists.First(g.Parameters(), func(p loop.GateParameter) bool { return p.Required })
	if requiresParameter {
		x.warn("judges samples", "a gate that runs without parameters",
			"not tried: it requires the parameter "+required.Name, "hone gate test runs it with parameters")
		x.checkShutdown(g.pool)
	} else if x.checkJudging(g, o, samples) {
		x.checkShutdown(g.pool)
	}
	return x.findings, errors.Join(ctx.Err(), g.Close())
}

// comparableVerdict is a gate's verdict in comparable form.
type comparableVerdict struct {
	accepted       bool
	reason, scores string
}

// verdictsByIndex is the result of one run of a gate over the samples.
type verdictsByIndex map[uint64]comparableVerdict

// judgeEach runs a gate on the samples, in order, and reports whether it judged them all. It records any error.
func (x *checker) judgeEach(g *Gate, samples []TestSample) (verdictsByIndex, bool) {
	out := verdictsByIndex{}
	for _, s := range samples {
		accepted, reason, scores, err := g.Judge(x.ctx, s)
		if x.recordError(err) {
			return nil, false
		}

		for _, score := range scores {
			if declared := g.pool.description.Scores; !slices.Contains(declared, score.Name) {
				x.recordError(RuleOutputs.violated(fmt.Sprintf("scores of the description, %v", declared), score.Name).
					withRemedy("name every score in the description's scores"))
				return nil, false
			}
		}
		out[s.Index] = comparableVerdict{accepted, reason, fmt.Sprint(scores)}
	}

	return out, true
}

// judgeBatches runs a gate on the samples in batches of its declared size.
func (x *checker) judgeBatches(g *Gate, samples []TestSample) (verdictsByIndex, bool) {
	out := verdictsByIndex{}
	for batch := range slices.Chunk(samples, g.Batch()) {
		verdicts, err := g.JudgeBatch(x.ctx, batch)
		if x.recordError(err) {
			return nil, false
		}
		for _, v := range verdicts {
			out[v.Index] = comparableVerdict{v.Accepted, v.Reason, fmt.Sprint(v.Scores)}
		}
	}
	return out, true
}

// checkJudging runs the checks of a gate, and reports whether it judged all samples.
func (x *checker) checkJudging(g *Gate, o Options, samples []TestSample) bool {
	if len(samples) > 0 {
		x.space = samples[0].Space.Name
	}

	// Judge the samples once, and then in several other ways that must give the same verdicts, up to the first failure.
	start := time.Now()
	first, ok := x.judgeEach(g, samples)
	elapsed := time.Since(start)
	reruns := map[string]verdictsByIndex{}
	if ok {
		reruns["in the same process"], ok = x.judgeEach(g, samples)
	}

	if ok {
		backward := slices.Clone(samples)
		slices.Reverse(backward)
		reruns["in another order"], ok = x.judgeEach(g, backward)
	}

	if ok {
		second, err := OpenGate(x.ctx, o)
		if err == nil {
			reruns["in a fresh process"], ok = x.judgeEach(second, samples)
			err = second.Close()
		}
		if x.recordError(err) {
			ok = false
		}
	}

	if ok && g.Batch() > 1 {
		reruns["in a batch"], ok = x.judgeBatches(g, samples)
	}

	x.reportRules(programRules, 3*len(samples)) // the first three runs used g's process, with a request per sample
	if !ok {
		return false
	}

	x.checkRepeatable(samples, first, reruns)

	// A gate that rejects every sample is probably being tried on the wrong ones.
	accepted := 0
	reason := ""
	for _, s := range samples {
		if first[s.Index].accepted {
			accepted++
		} else if reason == "" {
			reason = first[s.Index].reason
		}
	}

	f := Finding{
		Check:    "accepts what is good",
		OK:       true,
		Expected: "for information",
		Got:      fmt.Sprintf("%d of %d samples accepted", accepted, len(samples)),
	}

	if accepted == 0 {
		f.Warning = true
		f.Expected = "that some samples pass"
		f.Got += "; the first for: " + reason
		f.Remedy = "try it on samples that it is meant for: --generator-cmd and --space"
	}
	x.add(f)
	x.pass(checkSpeed, "for information", fmt.Sprintf("%s samples/s in one process", perSecond(len(samples), elapsed)))
	return true
}

// checkRepeatable checks that each rerun, named by how it differed, gave the verdicts of the first run.
func (x *checker) checkRepeatable(
	samples []TestSample, first verdictsByIndex, reruns map[string]verdictsByIndex,
) {
	const check = "same sample, same verdict"
	const expected = "the same judgement and scores whenever a sample is judged again"
	for _, where := range lists.SortedKeys(reruns) {
		for _, s := range samples {
			a := first[s.Index]
			b := reruns[where][s.Index]
			if a != b {
				x.fail(check, expected, fmt.Sprintf("sample %d: %+v, and %+v %s", s.Index, a, b, where),
					"judge each sample independently, without randomness or state from earlier samples")
				return
			}
		}
	}
	x.pass(check, expected, "the same in the same process, in a fresh one, and in another order")
}

// Specimens generates test samples for checking gates.
func Specimens(ctx context.Context, m Maker, space *loop.Space) ([]TestSample, error) {
	u, _, err := drawTestUnit(space)
	if err != nil {
		return nil, err
	}

	members := map[uint64][]loop.Member{}
	err = indexCheckingMaker{m}.Make(ctx, u, func(index uint64, emitted []loop.Member) error {
		for _, m := range emitted { // the bytes are valid only until this callback returns
			members[index] = append(members[index], loop.Member{Ext: m.Ext, Bytes: slices.Clone(m.Bytes)})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	return lists.Map(u.Samples, func(s Sample) TestSample {
		return TestSample{Space: u.Space, Index: s.Index, Scenario: s.Scenario, Members: members[s.Index]}
	}), nil
}
