package integration

import (
	"strings"
	"testing"

	"hone/tests/long"
)

const correctedSpace = `
name: line
factors:
  - {name: label, levels: [good, defect]}
  - {name: lux, kind: numeric, edges: [0, 5, 10]}
tasks: [{name: sort, metrics: [{name: iou, better: higher}]}]
`

// resultsTeam posts the results of one model version. Tables are written with spaces between their lines.
type resultsTeam struct {
	lateTeam
	line string
}

func (c resultsTeam) command(stdin string, code int, want string, args ...string) {
	c.t.Helper()
	signals{&crew{t: c.t, server: c.server}}.try(stdin, code, want, args...)
}

func (c resultsTeam) tryPush(table, flags string, code int, want string) {
	c.t.Helper()
	args := strings.Fields("outcomes push - --format csv --model " + c.line + "@1 " + flags)
	c.command(strings.ReplaceAll(table, " ", "\n")+"\n", code, want, args...)
}

// push posts rows with an example, a label and a prediction.
func (c resultsTeam) push(rows, flags, want string) {
	c.t.Helper()
	c.tryPush("example,label,prediction "+rows, flags, 0, want)
}

func (c resultsTeam) seal(rows string) {
	c.t.Helper()
	c.command("", 0, "sealed", "model", "seal", c.line+"@1", "--rows", rows)
}

func (c resultsTeam) want(columns, table, want string) {
	c.t.Helper()
	c.wantRows("SELECT "+columns+" FROM line."+table+" WHERE model_line = '"+c.line+"' ORDER BY ALL", want)
}

func (c resultsTeam) wantCorrect(want string) {
	c.t.Helper()
	c.want("example, correct", "current_outcomes", want)
}

// C22.
func TestDatedAndCorrectedResults(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	crew := newCrew(t, patient(t))
	crew.start("server")
	crew.put([]byte(correctedSpace), nil, nil)
	run := func(name string, test func(resultsTeam)) {
		t.Run(name, func(t *testing.T) { test(resultsTeam{lateTeam{crew, t}, strings.ReplaceAll(name, " ", "-")}) })
	}
	const (
		first     = "a,good,good b,defect,good"
		relabel   = "b,good,good"
		monday    = "--captured-at 2024-03-04"
		tuesday   = "--captured-at 2024-03-05"
		corrected = "rows differ from the stored"
	)

	run("a sealed label is corrected and restored", func(c resultsTeam) {
		c.push(first, "--run job", "accepted")
		c.seal("2")
		c.push(relabel, "--run job", corrected)
		c.wantCorrect("[[a true] [b true]]")
		c.want("example, correct", "outcomes", "[[a true] [b false]]")
		c.want("count(DISTINCT (_sequence, posted_at))", "current_outcomes", "[[1]]")

		c.push(first, "--run job", "1 of 2 "+corrected)
		c.push(first, "--run job", "duplicate")
		c.wantCorrect("[[a true] [b false]]")
		c.seal("2")
	})

	run("only equal results are duplicates", func(c resultsTeam) {
		const header = "example,correct,lux,loss,iou "
		c.tryPush(header+"a,true,1.1,0.1234567,0.3 b,true,,,", "", 0, "accepted")
		c.seal("2")
		c.tryPush(header+"b,true,,, a,true,1.1,0.1234567,0.3", "", 0, "duplicate")
		for _, row := range []string{"a,true,1.2,0.1234567,0.3", "a,true,1.2,0.2,0.3", "a,true,1.2,0.2,"} {
			c.tryPush(header+row, "", 0, corrected)
		}

		c.tryPush(header+"b,false,,, new,true,,,", "", 4, "is sealed")
		c.wantCorrect("[[a true] [b true]]")
	})

	run("a retry undoes no correction", func(c resultsTeam) {
		c.push(first, "--key first", "accepted")
		c.seal("2")
		c.push(relabel, "", corrected)
		c.push(first, "--key first", "1 of 2 rows were superseded")
		c.wantCorrect("[[a true] [b true]]")
	})

	run("late results stay in their night", func(c resultsTeam) {
		c.seal("0")
		c.push(first+" c,good,good", "--eval-set audit", "late results")
		c.push("a,good,defect "+relabel, "--eval-set audit", "2 rows accepted")
		c.wantCorrect("[[a false] [b true] [c true]]")
		c.want("count(DISTINCT posted_at)", "current_outcomes", "[[1]]")
	})

	run("an example keeps its other scenarios", func(c resultsTeam) {
		c.push("a,good,good", "", "accepted")
		c.push("a,defect,good", "", "is not watched until it is sealed")
		c.seal("2")
		c.push("b,good,good b,defect,good", monday, "accepted")
		c.push("a,defect,defect", "", corrected)
		c.push("b,defect,defect", monday, "accepted")
		c.wantCorrect("[[a true] [a true] [b true] [b true]]")
	})

	run("days and sources have their own examples", func(c resultsTeam) {
		c.push("b,defect,good", "--run job "+monday, "1 row accepted")
		c.push("b,defect,good", "--run job "+tuesday, "1 row accepted")
		c.push(relabel, tuesday, "accepted")
		c.wantCorrect("[[b false] [b true]]")

		c.seal("3")
		c.tryPush("example,correct,day,cam b,true,2024-03-04, b,false,2024-03-04,east b,true,2024-03-04,west",
			"--captured-at day --captured-by cam", 0, "1 of 3 "+corrected)
		c.want("day(captured_at), captured_by, correct", "current_outcomes",
			"[[4 east false] [4 west true] [4 <nil> true] [5 <nil> true]]")
	})

	run("late results leave sealed repeats alone", func(c resultsTeam) {
		c.push("a,good,good a,good,good", monday, "accepted")
		c.seal("2")
		c.push(relabel, monday, "accepted")
		c.want("count(*)", "outcomes", "[[3]]")
	})

	run("a script may ignore such a column or use it otherwise", func(c resultsTeam) {
		c.tryPush("example,correct,captured_at a,true,dawn", "--ignore *", 1, "dawn")
		c.tryPush("example,correct,captured_at a,true,dawn", "--ignore captured_at", 0, "accepted")
		c.tryPush("example,correct,captured_at b,true,dawn", "--group captured_at", 0, "accepted")
	})

	run("a flag overrides a column and says so", func(c resultsTeam) {
		c.tryPush("example,correct,captured_at a,true,2024-03-01", monday, 0, "because --captured-at gives all rows")
		c.want("day(captured_at)", "outcomes", "[[4]]")
	})

	run("a metric alone needs a verdict", func(c resultsTeam) {
		c.tryPush("example,iou a,0.5", "", 1, "verdict: iou")
	})

	run("an erasure reaches corrections and observations", func(c resultsTeam) {
		const flags = " --eval-set field --observed-by audit --captured-by hall/7"
		c.push("x,defect,good", monday+flags, "accepted")
		c.push("x,defect,good", tuesday+flags, "accepted")
		c.seal("2")
		c.push("x,good,good", monday+flags, corrected)
		c.wantRows("SELECT DISTINCT observed_from::DATE::VARCHAR FROM line.observations ORDER BY 1", "[[2024-03-04] [2024-03-05]]")

		c.command("", 0, "", "outcomes", "delete", "--space", "line", "--where", `"group" = 'x'`,
			"--reason", "asked", "--yes")
		c.wantCorrect("[]")
		c.wantRows("FROM line.observations", "[]")
	})
}
