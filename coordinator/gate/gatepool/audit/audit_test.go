package audit

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/loop"
	"hone/tests/long"
)

// judge gives a verdict on a sample that is faulty or not.
type judge func(faulty bool) loop.Verdict

func verdict(accepted bool, scores ...loop.Score) loop.Verdict {
	if accepted {
		return loop.Verdict{Accepted: true, Scores: scores}
	}
	return loop.Verdict{Gate: "g", Reason: "bad", Scores: scores}
}

func sound(faulty bool) loop.Verdict { return verdict(!faulty) }
func lenient(bool) loop.Verdict      { return verdict(true) }
func harsh(bool) loop.Verdict        { return verdict(false) }

// cluster is a set of judges by name.
type cluster map[string]judge

var start = time.Unix(1_800_000_000, 0)

// audit has a machine judge samples, and audits its verdicts.
func (c cluster) audit(a *Auditor, machine string, faulty []bool, now time.Time) Outcome {
	b := &Batch{Machine: machine, Server: c[Server] != nil}
	if b.Server {
		b.ServerLimit = 8
	}

	b.Peers = slices.DeleteFunc(slices.Sorted(maps.Keys(c)), func(name string) bool { return name == machine || name == Server })
	for _, f := range faulty {
		b.Verdicts = append(b.Verdicts, c[machine](f))
	}

	return a.Audit(b, func(questions []Request) [][]loop.Verdict {
		answers := make([][]loop.Verdict, len(questions))
		for i, q := range questions {
			for _, at := range q.Samples {
				answers[i] = append(answers[i], c[q.Judge](faulty[at]))
			}
		}
		return answers
	}, now)
}

func TestWhoIsWrong(t *testing.T) {
	scored := func(score float64, accepts bool) judge {
		return func(faulty bool) loop.Verdict {
			return verdict(accepts || !faulty, loop.Score{Name: "g.noise", Value: score})
		}
	}

	calls := 0
	flaky := func(bool) loop.Verdict { calls++; return verdict(calls != 1) }
	for name, c := range map[string]struct {
		cluster cluster
		want    string
	}{
		"nobody, if all agree":                      {cluster{"a": sound, "b": sound}, ""},
		"the first, by a third opinion":             {cluster{"a": harsh, "b": sound, "c": sound}, "a"},
		"the second, by a third opinion":            {cluster{"a": sound, "b": harsh, "c": sound}, "b"},
		"a lone machine, by the server":             {cluster{"a": lenient, Server: sound}, "a"},
		"a majority, by the server":                 {cluster{"a": sound, "b": lenient, "c": lenient, Server: sound}, "b c"},
		"the lenient first of two":                  {cluster{"a": lenient, "b": sound}, "a"},
		"the lenient second of two":                 {cluster{"a": sound, "b": lenient}, "b"},
		"undecided, if one of two rejects all":      {cluster{"a": harsh, "b": sound}, "undecided"},
		"undecided, if the other rejects all":       {cluster{"a": sound, "b": harsh}, "undecided"},
		"nobody, if the gate is not deterministic":  {cluster{"a": flaky, "b": lenient, "c": lenient}, "unstable"},
		"nobody, for rounding at a threshold":       {cluster{"a": scored(1.000001, false), "b": scored(1, true), "c": scored(1, true)}, ""},
		"a wrong threshold, though scores are same": {cluster{"a": scored(1, true), "b": scored(1, false), "c": scored(1, false)}, "a"},
	} {
		o := c.cluster.audit(New(1), "a", []bool{false, true, false}, start)
		var got []string
		for _, f := range o.Wrong {
			got = append(got, f.Machine)
		}

		if o.Undecided != "" {
			got = append(got, "undecided")
		}
		if o.Unstable != "" {
			got = append(got, "unstable")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

// C29: among ten machines, one that starts to pass everything is caught after few faults, however rare they are, and
// the period to withdraw covers all that it passed since. Sound machines are never held, and audits stay cheap.
func TestLenientMachineIsCaughtWhenFaultsAreRare(t *testing.T) {
	long.Medium(t)
	const batch, machines = 200, 10
	for _, rate := range []float64{0.03, 0.001, 0.0001} {
		missed, checked, judged := 0, 0, 0
		const seeds = 10
		for seed := range uint64(seeds) {
			random, a, c := rand.New(rand.NewPCG(seed, 1)), New(seed), cluster{}
			for i := range machines {
				c[fmt.Sprint("m", i)] = sound
			}

			const breaks = 1000
			faulty := make([]bool, batch)
			for n := 0; ; n++ {
				if n == breaks {
					c["m3"] = lenient
				}

				machine, faults := fmt.Sprint("m", n%machines), 0
				for i := range faulty {
					if faulty[i] = random.Float64() < rate; faulty[i] {
						faults++
					}
				}

				o := c.audit(a, machine, faulty, start.Add(time.Duration(n)*time.Second))
				checked, judged = checked+o.Checked, judged+batch
				if len(o.Wrong) > 0 {
					if f := o.Wrong[0]; f.Machine != "m3" || n < breaks || f.Since.After(start.Add(breaks*time.Second)) {
						t.Fatalf("rate %v, seed %d, batch %d: %+v", rate, seed, n, o)
					}
					break
				}

				if n >= breaks && machine == "m3" {
					missed += faults
				}
				if n > 2*breaks {
					t.Fatalf("rate %v, seed %d: the machine is not caught", rate, seed)
				}
			}
		}

		overhead := float64(checked) / float64(judged)
		t.Logf("%v faulty: the machine passed %.1f faults before it was caught; %.1f %% of samples were judged twice", rate, float64(missed)/seeds, 100*overhead)
		if missed > 10*seeds || overhead > rate+0.04 {
			t.Errorf("%v faulty: too late or too costly", rate)
		}
	}
}

func TestWithdrawnPeriod(t *testing.T) {
	a, c := New(1), cluster{"a": sound, "b": sound, "c": sound}
	if since := a.lastKnownGood("a", "g", start); !since.Equal(start.Add(-Lookback)) {
		t.Errorf("a machine that never rejected a sample is suspect since %v", since)
	}
	for i := range 20 {
		c.audit(a, "a", []bool{true}, start.Add(time.Duration(i)*time.Minute))
	}
	if since := a.lastKnownGood("a", "g", start.Add(time.Hour)); !since.Equal(start.Add((20 - rejectionsForProof) * time.Minute)) {
		t.Errorf("a machine with 20 agreed rejections is suspect since %v", since)
	}
}
