package program

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

func specimenOf(text string) TestSample {
	return TestSample{Space: world(), Index: 1 << 31, Scenario: loop.Scenario{Codes: []loop.Code{0, 1, 0, space.Absent}, Fractions: make([]uint32, 4)},
		Members: []loop.Member{{Ext: "a.txt", Bytes: []byte(text)}, {Ext: "b.txt"}}}
}

// judgesRight judges a good and a blank sample, and checks all of the verdicts.
func judgesRight(t *testing.T, g *Gate) {
	t.Helper()
	accepted, _, scores, err := g.Judge(t.Context(), specimenOf("good"))
	if err != nil || !accepted || len(scores) != 2 || scores[0] != (loop.Score{Name: "size", Value: 4}) || scores[1] != (loop.Score{Name: "z", Value: 0.5}) {
		t.Errorf("a good sample: %v, %v, %v", accepted, scores, err)
	}
	accepted, reason, scores, err := g.Judge(t.Context(), specimenOf("blank"))
	if err != nil || accepted || reason != "blank – all of it" || len(scores) != 1 {
		t.Errorf("a blank sample: %v, %q, %v, %v", accepted, reason, scores, err)
	}
}

func TestGateJudges(t *testing.T) {
	p := newProgram(t, "right")
	p.options.Processes = 2
	g, err := OpenGate(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}
	if g.Name() != "parts" || g.Version() != "1" {
		t.Errorf("%s@%s", g.Name(), g.Version())
	}

	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() { judgesRight(t, g) })
	}

	wg.Wait()
	if n := len(p.processes()); n > 2 {
		t.Errorf("%d processes for 2", n)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

func TestGateThatDoesWrong(t *testing.T) {
	long.Medium(t)
	for _, c := range []struct {
		mode string
		rule Rule
		says string
	}{
		{"no verdict", RuleIndices, `"done" before index 2147483648`},
		{"no reason", RuleMessages, "a reason for a rejected sample"},
		{"neither", RuleMessages, "a verdict with accepted"},
		{"the verdict of another", RuleIndices, "index 2147483649"},
		{"two verdicts", RuleIndices, "a second time"},
		{"a score of NaN", RuleMessages, "NaN"},
		{"a score of 1e999", RuleMessages, "1e999"},
		{"a nameless score", RuleMessages, "finite scores with names"},
		{"failed", RuleMade, "the model is busy"},
		{"dies", RuleAlive, "CUDA out of memory"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			p := newProgram(t, c.mode)
			if c.mode == "failed" {
				p.always()
			}

			g, err := OpenGate(t.Context(), p.options)
			if err != nil {
				t.Fatal(err)
			}
			_, _, _, err = g.Judge(t.Context(), specimenOf("good"))
			if err == nil {
				t.Fatal("nothing was found wrong")
			}
			if breach := breachOf(t, err); breach.Rule != c.rule || !strings.Contains(err.Error(), c.says) {
				t.Errorf("breach of %s, not %s: %v", breach.Rule, c.rule, err)
			}
			if c.mode != "failed" {
				judgesRight(t, g)
			}
			if err := g.Close(); err != nil {
				t.Error(err)
			}
			p.gone(t)
		})
	}
}

// A stage gives all samples up when one of them fails. That must not cost a gate
// its process, which may have taken minutes to load.
func TestGateIsKeptWhenAJudgementIsGivenUp(t *testing.T) {
	p := newProgram(t, "right")
	g, err := OpenGate(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}

	before := p.processes()
	for i := range 20 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*50*time.Microsecond)
		_, _, _, _ = g.Judge(ctx, specimenOf("good")) // in time or not
		cancel()
	}

	judgesRight(t, g)
	if after := p.processes(); len(before) != 1 || len(after) != 1 || before[0] != after[0] {
		t.Errorf("process %v became %v", before, after)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

// A gate that says again and again that it cannot tell may wait for something else; after a
// while it is the process that is taken for broken.
func TestGateThatNeverCanTell(t *testing.T) {
	p := newProgram(t, "failed")
	g, err := OpenGate(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}

	fails := func() {
		t.Helper()
		_, _, _, err := g.Judge(t.Context(), specimenOf("good"))
		if breach := breachOf(t, err); breach.Rule != RuleMade {
			t.Fatal(err)
		}
	}

	for range maxFailed + 1 {
		fails()
	}

	if processes := p.processes(); len(processes) != 1 {
		t.Errorf("%d processes were started", len(processes))
	}

	g.pool.failureGrace = 0 // as after gateFailureGrace
	fails()
	judgesRight(t, g)
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

func batchOf(texts ...string) (batch []TestSample) {
	for i, text := range texts {
		batch = append(batch, specimenOf(text))
		batch[i].Index = uint64(10 * i)
	}
	return batch
}

// The program answers a batch in reverse order.
func TestGateJudgesBatches(t *testing.T) {
	p := newProgram(t, "right")
	g, err := OpenGate(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}

	got, err := g.JudgeBatch(t.Context(), batchOf("blank", "ok", "good"))
	if err != nil || g.Batch() != 32 || len(got) != 3 || got[0].Accepted || !got[1].Accepted || got[1].Index != 10 || got[1].Scores[0].Value != 2 || got[2].Scores[0].Value != 4 {
		t.Errorf("%+v, %v", got, err)
	}

	for _, invalid := range [][]TestSample{nil, batchOf(make([]string, 33)...), {specimenOf("a"), specimenOf("b")}} {
		if _, err := g.JudgeBatch(t.Context(), invalid); err == nil {
			t.Errorf("an invalid batch of %d samples was judged", len(invalid))
		}
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

// A batch has all of its verdicts or none, and its samples can then be judged alone.
func TestGateThatFailsInABatch(t *testing.T) {
	long.Medium(t)
	for _, mode := range []string{"no verdict", "the verdict of another", "two verdicts", "dies"} {
		p := newProgram(t, mode)
		g, err := OpenGate(t.Context(), p.options)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := g.JudgeBatch(t.Context(), batchOf("a", "b")); got != nil || breachOf(t, err) == nil {
			t.Errorf("%s: %+v, %v", mode, got, err)
		}

		judgesRight(t, g)
		if err := g.Close(); err != nil {
			t.Error(err)
		}
		p.gone(t)
	}
}

func TestCheckFindsVerdictsThatDependOnTheBatch(t *testing.T) {
	findings, err := CheckGate(t.Context(), newProgram(t, "depends on the batch").always().options, batchOf("a", "b"))
	if err != nil || !slices.ContainsFunc(findings, func(f Finding) bool { return !f.OK && strings.Contains(f.Got, "in a batch") }) {
		t.Errorf("%+v, %v", findings, err)
	}
}

func TestGateTimeoutNamesItsFlag(t *testing.T) {
	p := newProgram(t, "never judges")
	p.options.UnitTimeout = time.Nanosecond
	g, err := OpenGate(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.JudgeBatch(t.Context(), batchOf("a", "b")); err == nil || !strings.Contains(err.Error(), "--gate-timeout") {
		t.Error(err)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
}
