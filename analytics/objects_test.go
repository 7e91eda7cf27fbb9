package analytics

import (
	"fmt"
	"reflect"
	"testing"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// found are outcomes of objects in images, each named image/object; those that begin with !
// were not found.
func found(names ...string) (rows []loop.Outcome) {
	for _, name := range names {
		o := loop.Outcome{Correct: name[0] != '!', Scenario: []loop.Code{0, 0, 0, space.Absent}, Origin: evidence.Real, Source: space.SourceTarget}
		if !o.Correct {
			name = name[1:]
		}
		o.Example, o.Group, o.Object = name[:1], name[:1], name[2:]
		rows = append(rows, o)
	}
	return rows
}

// Of a detector each object of an image is an outcome: it counts once, as it was posted last,
// and the rows of one image are one group.
func TestObjectsOfAnExample(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	w.round(s, "night", 1, loop.LearnFrom{ModelLine: "net"})
	post := loop.Post{Space: s.Name, ModelLine: "net", Version: "1", EvalSet: "night.eval@1"}
	w.without = []string{"object"} // as it was written before there were objects
	before := w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, post, found("!z/")...))
	w.without = nil
	first := w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, post, found("a/1", "a/2", "!b/1", "z/")...))
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, post, found("!a/2", "a/3")...))
	v := w.run(t.TempDir()).latest(w)

	equalLines(t, "judged", v.table(`SELECT example, object, "group", failed FROM shapes.judged ORDER BY ALL`), []string{
		"a|1|a|false", "a|2|a|false", "a|2|a|true", "a|3|a|false", "b|1|b|true", "z|<nil>|z|false", "z|<nil>|z|true"})
	posted, err := v.CountPosted(t.Context(), "net", "1", 0, inAnyTable)
	want := loop.Posted{Sets: []loop.PostedSet{{Space: s.Name, EvalSet: post.EvalSet, Rows: 7, Examples: 3, Objects: 3}},
		Repeated: []loop.Void{{Reference: before, Rows: []uint32{0}}, {Reference: first, Rows: []uint32{1}}}}
	if err != nil || !reflect.DeepEqual(posted, want) {
		t.Errorf("posted: got  %+v\nwant %+v (%v)", posted, want, err)
	}
	for n, rows := range [][]loop.Outcome{found("a/1", "z/"), found("a/4", "y/1"), found("x/2", "y/")} {
		if got := countNew(t, v, s, &loop.PostRows{Post: post, Rows: rows}); got != n {
			t.Errorf("%d of %+v are of new examples, want %d", got, rows, n)
		}
	}
	for _, void := range posted.Repeated {
		w.add(loop.Change{Void: &void})
	}
	evidence, _, err := v.latest(w).Evidence(t.Context(), loop.EvidenceQuery{Space: s.Name, Models: []loop.EvidenceModel{{ModelLine: "net", Version: "1"}}})
	if err != nil {
		t.Fatal(err)
	}
	groups := map[string]int{}
	for i := range evidence.Len() {
		groups[fmt.Sprintf("%d of %d", evidence.Failures[i], evidence.Rows[i])]++
	}
	if want := map[string]int{"1 of 3": 1, "1 of 2": 1}; !reflect.DeepEqual(groups, want) {
		t.Errorf("evidence has lines of %v, want the three of image a together, and the two that are alone", groups)
	}
}

// A space that has a factor called object keeps it, whether it had it before there were objects
// or gives the name away later: what is said of objects stays, under another name.
func TestFactorCalledObject(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	post := loop.Post{Space: s.Name, ModelLine: "net", Version: "1"}
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, post, found("a/1", "a/2")...))
	v := w.run(t.TempDir())
	equalLines(t, "version 1", v.latest(w).table(`SELECT object FROM shapes.outcomes ORDER BY ALL`), []string{"1", "2"})
	two := shapes()
	two.Version, two.Factors[2].Name = 2, "object"
	w.addSpace(two)
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(two, post, found("b/")...))
	equalLines(t, "version 2", v.latest(w).table(`SELECT example, object, object_2 FROM shapes.outcomes ORDER BY ALL`),
		[]string{"a|<nil>|1", "a|<nil>|2", "b|no|<nil>"})
	if posted, err := v.CountPosted(t.Context(), "net", "1", 0, inAnyTable); err != nil || len(posted.Repeated) > 0 || posted.Sets[0].Examples != 2 {
		t.Errorf("posted: %+v (%v)", posted, err)
	}
}
