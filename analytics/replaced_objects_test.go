package analytics

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// C22: the view, the lake's script and the seal keep the same objects of an image.
func TestANewResultReplacesAllObjectsOfItsExampleC22(t *testing.T) {
	long.Medium(t)

	// A post is "JOB OBJECT...". The job ? is unknown, and the job _ marks rows from before there were jobs. t0 is a true
	// object, f0 a false detection, - the row without an object, and a final * another scenario.
	cases := map[string]struct {
		posts []string
		want  string
	}{
		"a false detection becomes a hit":   {[]string{"a t0 f1", "b t0 t1"}, "t0 t1"},
		"no object remains":                 {[]string{"a f0", "b t0"}, "t0"},
		"a label is removed":                {[]string{"a t0", "b f0"}, "f0"},
		"the image becomes empty":           {[]string{"a f0 f1", "b -"}, "-"},
		"the image was empty":               {[]string{"a -", "b t0"}, "t0"},
		"other names":                       {[]string{"a x y", "b z"}, "z"},
		"a result in several posts":         {[]string{"a t0", "a t1", "a f2"}, "f2 t0 t1"},
		"both results in several posts":     {[]string{"a t0", "a f1 f2", "b f2", "b t1", "b t0"}, "f2 t0 t1"},
		"two ranks at once":                 {[]string{"a t0", "b t0", "b t1 f2", "a t1 f2"}, "f2 t0 t1"},
		"a job evaluates twice":             {[]string{"a t0 f1", "a f2 t0", "a t1"}, "f2 t0 t1"},
		"twice in one post":                 {[]string{"a t0 f1 t0 t1"}, "t0 t1"},
		"a named run continues":             {[]string{"a t0", "? t1"}, "t0 t1"},
		"posts without a job add":           {[]string{"? t0", "? f1", "? x"}, "f1 t0 x"},
		"posts without a job begin again":   {[]string{"? t0", "? f1", "? t0", "? t1"}, "t0 t1"},
		"older rows keep their meaning":     {[]string{"_ t0 t1", "_ t0"}, "t0 t1"},
		"older rows are replaced":           {[]string{"_ t0 f1", "a t0"}, "t0"},
		"one job evaluates two scenarios":   {[]string{"a t0 f1 t0*"}, "f1 t0 t0"},
		"two jobs evaluate undated objects": {[]string{"a t0 f1", "b t0*"}, "f1 t0 t0"},
	}
	objectOf := strings.NewReplacer("t", "true:nut:", "f", "false:nut:", "-", "", "*", "")

	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	var want []string
	for number := range 5 {
		var rows []loop.Outcome
		for _, name := range lists.SortedKeys(cases) {
			if number >= len(cases[name].posts) {
				continue
			}
			words := strings.Fields(cases[name].posts[number])
			for _, object := range words[1:] {
				row := loop.Outcome{Example: name, Object: objectOf.Replace(object), Scenario: []loop.Code{0, 0, 0, space.Absent}}
				row.Job = strings.NewReplacer("?", loop.UnknownJob, "_", "").Replace(words[0])
				row.Scenario[0] = loop.Code(strings.Count(object, "*"))
				rows = append(rows, row)
				if !strings.Contains(name, "undated") {
					row.CapturedAt = 86_400e6
					rows = append(rows, row)
				}
			}
		}
		w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, loop.Post{ModelLine: "net", Version: "1"}, rows...))
	}
	for _, name := range lists.SortedKeys(cases) {
		want = append(want, name+"|"+cases[name].want)
		if !strings.Contains(name, "undated") {
			want = append(want, name+"|"+cases[name].want)
		}
	}

	query := func(table string) string {
		const short = `coalesce(replace(replace(object, 'true:nut:', 't'), 'false:nut:', 'f'), '-')`
		return fmt.Sprintf(`SELECT example || '|' || string_agg(%s, ' ' ORDER BY %[1]s) FROM shapes.%s
			GROUP BY example, captured_at ORDER BY example`, short, table)
	}
	v := w.run(t.TempDir()).latest(w)
	equalLines(t, "the view", v.table(query("current_outcomes")), want)

	result, err := v.Query(t.Context(), query("current_outcomes"), uint64(len(w.changes)), 0)
	if err != nil {
		t.Fatal(err)
	}
	equalLines(t, "with the list of repeats", lists.Map(result.Rows, func(row []any) string { return fmt.Sprint(row[0]) }), want)

	lake := &scriptLake{world: w}
	lake.write(v.NewLakeScript(lake))
	if got := plainly(t, lake.open(), query("current_outcomes")); !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("the lake has %q", got)
	}

	posted, err := v.CountPosted(t.Context(), "net", "1", 0, inAnyTable)
	if err != nil {
		t.Fatal(err)
	}
	for _, void := range posted.Repeated {
		w.add(loop.Change{Void: &void})
	}
	equalLines(t, "after a seal", v.latest(w).table(query("outcomes")), want)
}
