package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// gateCase posts the results of the versions LINE@1 and LINE@2.
type gateCase struct {
	*trial
	line string
}

func (c gateCase) add(version int, task, set string, examples int, row func(int) []string) {
	c.t.Helper()
	c.post(fmt.Sprint(c.line, "@", version), task, set, 0, examples, row)
}

// wants seals both versions, and compares them.
func (c gateCase) wants(code int, output ...string) {
	c.t.Helper()
	c.seal(c.line+"@1", c.line+"@2")
	c.expect(fmt.Sprintf("model compare %s@1 %[1]s@2", c.line), code, output...)
}

func oneRow(format string, values ...any) []string { return []string{fmt.Sprintf(format, values...)} }

func TestTheGatePairsTheExamplesOfEverySet(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := gateCase{newTrial(t), "sets"}
	c.add(1, "count", "test", 200, failing(5))
	c.add(2, "count", "test", 200, failing(5))
	c.add(1, "count", "recent", 20, failing(0))
	c.add(2, "count", "recent", 20, failing(12))
	c.add(1, "count", "audit", 20, failing(0))
	c.wants(cmdutil.ExitWorse, "test (real examples)", "worse than sets@1 on the set recent", "there: audit")
	c.expect("model compare sets@1 sets@2 --eval-set test", cmdutil.ExitOK, "up to 1.4 points overall")
	c.add(2, "count", "recent", 20, failing(0)) // a correction
	c.add(2, "count", "audit", 20, failing(0))
	c.expect("model compare sets@1 sets@2", cmdutil.ExitOK)

	// Late results are corrected too.
	c.line = "late"
	c.add(1, "count", "test", 40, failing(0))
	c.add(2, "count", "test", 40, failing(0))
	c.seal("late@1", "late@2")
	c.add(1, "count", "field", 60, failing(0))
	c.add(2, "count", "field", 60, failing(0))
	c.add(2, "count", "field", 60, failing(30))
	c.expect("model compare late@1 late@2", cmdutil.ExitWorse, "everything 60 100.0% 50.0%")

	c.line = "growing"
	c.add(1, "count", "answers@1", 60, failing(0))
	c.add(2, "count", "answers@2", 90, failing(30))
	c.wants(cmdutil.ExitWorse, "everything 60 100.0% 50.0%")
	c.expect("model compare growing@2 growing@1", cmdutil.ExitOK)

	const monday, tuesday = `,"captured_at":"2025-03-03"`, `,"captured_at":"2025-03-04"`
	for line, day := range map[string]string{"dated": tuesday, "undated": ""} {
		c.line = line
		c.add(1, "count", "field", 100, failing(0, monday))
		c.add(1, "count", "field", 100, failing(40, tuesday))
		c.add(2, "count", "field", 100, failing(40, day))
		c.wants(cmdutil.ExitOK, "everything 100 60.0% 60.0%")
	}

	c.line = "cameras"
	c.add(1, "count", "field", 100, failing(0, `,"captured_by":"left"`))
	c.add(2, "count", "field", 100, failing(0, `,"captured_by":"right"`))
	c.wants(cmdutil.ExitFailure)

	// A gain on one camera hides the loss on another from the overall test.
	c.line = "collapse"
	c.add(1, "count", "field", 200, failing(20, `,"captured_by":"left"`))
	c.add(2, "count", "field", 200, failing(0, `,"captured_by":"left"`))
	c.add(1, "count", "field", 20, failing(0, `,"captured_by":"right"`))
	c.add(2, "count", "field", 20, failing(20, `,"captured_by":"right"`))
	c.wants(cmdutil.ExitWorse, "@1 in captured_by=right.")

	c.line = "small"
	c.add(1, "count", "field", 8, failing(0))
	c.add(2, "count", "field", 8, failing(8))
	c.wants(cmdutil.ExitWorse, "not significant in", "from 100.0% to 0.0%, on 4 examples")

	// The new model fails on three scenes of ten frames.
	c.line = "frames"
	c.add(1, "count", "field", 400, failing(0))
	c.add(2, "count", "field", 400, failing(30))
	c.wants(cmdutil.ExitWorse, "Warning: neighbouring examples")
	passed := signals{c.crew}.printed("model compare frames@2 frames@1", "intervals are too narrow")
	if strings.Contains(passed, "overall loss") {
		t.Errorf("the gate bounds the loss on frames: %s", passed)
	}
	c.line = "scenes"
	c.add(1, "count", "field", 400, failing(0))
	c.add(2, "count", "field", 400, func(i int) []string { return failing(30, fmt.Sprintf(`,"group":"%d"`, i/10))(i) })
	c.wants(cmdutil.ExitOK)
}

func TestTheGatePassesNoModelBesideASetThatItCannotCompare(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := gateCase{trial: newTrial(t)}
	const monday, tuesday = `,"captured_at":"2025-03-03"`, `,"captured_at":"2025-03-04"`
	begin := func(line string) {
		c.line = line
		c.add(1, "count", "lab", 100, failing(5))
		c.add(2, "count", "lab", 100, failing(5))
	}
	renamedFrom := func(first int) func(int) []string {
		return func(i int) []string {
			if i < first {
				return failing(0)(i)
			}
			return oneRow(`"example":"other/%d","correct":false`, i)
		}
	}
	undecided := func(reason string) {
		t.Helper()
		c.seal(c.line+"@1", c.line+"@2")
		signals{c.crew}.try("", cmdutil.ExitFailure, reason, "model", "compare", c.line+"@1", c.line+"@2")
		c.expect(fmt.Sprintf("model compare %s@1 %[1]s@2 --eval-set lab", c.line), cmdutil.ExitOK)
	}

	begin("renamed")
	c.add(1, "count", "field", 100, failing(0))
	c.add(2, "count", "field", 100, renamedFrom(0))
	undecided(`share no example of "field"`)

	begin("partly")
	c.add(1, "count", "field", 100, failing(0, monday))
	c.add(2, "count", "field", 100, renamedFrom(40))
	undecided("60 examples")

	begin("lacking")
	c.add(1, "count", "field", 100, failing(0))
	undecided(`lacking@2 has no results on "field"`)
	c.expect("model compare lacking@2 lacking@1", cmdutil.ExitOK, "there: field")

	begin("deployed") // a deployed model has results that no other can have
	c.add(1, "count", "field", 100, failing(0, monday))
	c.wants(cmdutil.ExitOK, "there: field")

	begin("shadow")
	c.add(1, "count", "field", 100, failing(0, monday))
	c.add(1, "count", "field", 100, failing(0, tuesday))
	c.add(2, "count", "field", 100, failing(0, tuesday))
	c.add(2, "count", "field", 100, failing(0, `,"captured_at":"2025-03-05"`))
	c.wants(cmdutil.ExitOK)

	begin("trained")
	c.nightly("samples")
	training := api.Training{Datasets: []string{"samples@1"}, Overlapping: []string{"lab"}}
	_, err := c.client.DescribeTraining(c.ctx, "trained", "2", training)
	noError(t, err)
	c.seal("trained@1", "trained@2")
	signals{c.crew}.try("", cmdutil.ExitFailure, "decides nothing", "model", "compare", "trained@1", "trained@2")
}

func TestTheGateReadsTheDatedResultsOfUnsealedVersions(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := gateCase{newTrial(t), "shadow"}
	post := func(version, day int, source string, examples, failures int) {
		capture := fmt.Sprintf(`,"captured_at":"2025-03-%02d","captured_by":%q`, day, source)
		c.add(version, "count", "field", examples, failing(failures, capture))
	}
	wants := func(code int, output string) {
		t.Helper()
		signals{c.crew}.try("", code, output, "model", "compare", "shadow@1", "shadow@2")
	}
	for day := 1; day <= 3; day++ {
		post(1, day, "left", 50, 1)
	}
	post(1, 3, "right", 50, 0)

	c.add(2, "count", "field", 50, failing(50))
	wants(cmdutil.ExitFailure, "shadow@2 is not sealed, so its outcomes may be incomplete")

	// The new model begins on the second day. It lacks a day, then a source, and then an example.
	post(2, 2, "left", 50, 1)
	wants(cmdutil.ExitFailure, "no dated result for 100 outcomes")
	post(2, 3, "left", 50, 1)
	wants(cmdutil.ExitFailure, "no dated result for 50 outcomes")
	post(2, 3, "right", 49, 0)
	wants(cmdutil.ExitFailure, "no dated result for 1 outcome")
	post(2, 3, "right", 50, 0)
	wants(cmdutil.ExitOK, "only its dated results count")

	post(2, 1, "left", 30, 30)
	wants(cmdutil.ExitWorse, "shadow@2 is worse")
}

func TestTheGateReadsClassesDetectionsMetricsAndTotals(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := gateCase{trial: newTrial(t)}
	c.put([]byte(`{name: lab, factors: [{name: light, levels: [low, high]}], tasks: [{name: count},
  {name: find, metrics: [{name: iou, better: higher, fail: 0.5}]},
  {name: timed, metrics: [{name: latency, better: lower}]},
  {name: segment, verdict: dice, metrics: [{name: dice, better: higher}]}]}`), nil, nil)

	// Each version fails on another class.
	for line, name := range map[string]string{"classes": "e%d", "counts": "(counted) k #%d"} {
		c.line = line
		for version := 1; version <= 2; version++ {
			c.add(version, "count", "test", 100, func(i int) []string {
				return oneRow(`"example":"`+name+`","label":"k%d","correct":%t`, i, i%10, i%10 != version)
			})
		}
		c.wants(cmdutil.ExitWorse, "@1 in label=k2.")
	}

	c.line = "detector"
	found := func(i int) []string { return oneRow(`"example":"e%d","object":"true:nut:0","correct":true`, i) }
	c.add(1, "count", "test", 40, found)
	c.add(2, "count", "test", 40, found)
	c.add(2, "count", "test", 10, func(i int) []string {
		return oneRow(`"example":"e%d","object":"false:nut:0","correct":false`, i)
	})
	c.wants(cmdutil.ExitWorse, "everything 40 100.0% 80.0%")

	// A metric that is only reported blocks nothing.
	c.line = "slower"
	for version := 1; version <= 2; version++ {
		c.add(version, "timed", "test", 50, func(i int) []string {
			return oneRow(`"example":"e%d","correct":true,"latency":%d`, i, version)
		})
	}
	c.wants(cmdutil.ExitOK)

	dice := func(mean float64) func(int) []string {
		return func(i int) []string { return oneRow(`"example":"e%d","dice":%f`, i, mean*(.9+.2*float64(i%2))) }
	}
	c.line = "metric"
	c.add(1, "segment", "test", 50, dice(.88))
	c.add(2, "segment", "test", 50, dice(.55))
	c.wants(cmdutil.ExitWorse, "everything 50 0.88 0.55 -0.33", "by dice")
	c.expect("model compare metric@2 metric@1", cmdutil.ExitOK)
	c.line = "partial"
	c.add(1, "segment", "test", 50, dice(.88))
	c.add(2, "segment", "test", 40, dice(.88))
	c.wants(cmdutil.ExitFailure)

	totals := func(whole, nut float64) func(int) []string {
		return func(int) []string {
			return append(oneRow(`"example":"(whole set)","dice":%f`, whole), oneRow(`"label":"nut","dice":%f`, nut)...)
		}
	}
	c.line = "totals"
	c.add(1, "segment", "test", 1, totals(.70, .6))
	c.add(2, "segment", "test", 1, totals(.71, .1))
	c.wants(cmdutil.ExitWorse, "by dice in label=nut")
	c.expect("model compare totals@2 totals@1", cmdutil.ExitOK, "Totals allow no test")
}

// A later version of a space may have other bins, so the query finds the bin of each factor anew.
func TestTheGateFitsIntoAQuerysMemoryInALargeSpace(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := gateCase{newTrial(t), "large"}
	factors := "{name: light, levels: [low, high]}"
	for i := range 24 {
		factors += fmt.Sprintf(", {name: f%d, edges: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]}", i)
	}
	update := func(factors string) {
		_, err := c.client.UpdateSpace(c.ctx, []byte("{name: lab, tasks: [{name: count}], factors: ["+factors+"]}"), api.Because{})
		noError(t, err)
	}
	update(factors)
	failingAt := func(failures int) func(int) []string {
		return func(i int) []string {
			return oneRow(`"example":"e%d","scenario":{"f0":%d.5},"correct":%v`, i, i/20, i >= failures)
		}
	}
	c.add(1, "count", "test", 240, failingAt(0))
	c.add(2, "count", "test", 240, failingAt(20))
	update(strings.Replace(factors, "[0, 1, 2,", "[0, 0.75, 2,", 1))

	c.wants(cmdutil.ExitWorse, "f0=[0,0.75)")
}
