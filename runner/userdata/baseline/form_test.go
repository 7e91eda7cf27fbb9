package baseline

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
)

func formOf(format string) (_ *form, warnings *strings.Builder) {
	p := &project.Project{}
	p.Script.Format = format
	warnings = &strings.Builder{}
	return newForm(p, func(warning string) { warnings.WriteString(warning) }), warnings
}

func membersNamed(names string) []loop.Member {
	return lists.Map(strings.Fields(names), func(name string) loop.Member {
		return loop.Member{Ext: name, Bytes: []byte("7")}
	})
}

func TestASampleGetsTheFormOfHonesOrIsRefused(t *testing.T) {
	for _, c := range []struct{ format, hone, before, want string }{
		{"files", "image.png text.txt", "image.png class.txt", "[image.png text.txt] <nil>"},
		{"files", "speech.wav text.txt", "file.wav text.txt", "[speech.wav text.txt] <nil>"},
		{"files", "image.png text.txt", "image.png", "lacks the label text.txt"},
		{"files", "image.png mask.png", "image.png depth.png", "lacks the label mask.png"},
		{"files", "image.png meta.json", "image.png", "<nil> Hone's samples have meta.json"},
		{"imagefolder", "image.png class.txt", "image.png", "lacks the label class.txt"},
		{"jsonl", "prompt.txt answer.txt", "prompt.txt reply.txt", "lacks the label answer"},
	} {
		f, warnings := formOf(c.format)
		f.learn(&api.Described{}, membersNamed(c.hone))

		members, err := f.apply(membersNamed(c.before))
		if got := fmt.Sprint(namesOf(members), err, warnings); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestTheClassMayBeInTheGeneratorsOwnLabelFile(t *testing.T) {
	f, _ := formOf("")
	f.classIsFactor = true
	label := loop.Member{Ext: "label.json", Bytes: []byte(`{"class": 4}`)}

	members, err := f.apply(append(membersNamed("image.png"), label))
	if class := f.labelOf(members); err != nil || class != "4" {
		t.Errorf("class %q, %v", class, err)
	}
}

func TestClassesMustAgreeWithHones(t *testing.T) {
	for name, c := range map[string]struct {
		format string
		before classCounts
		want   string
	}{
		"other rare classes":       {"yolo", classCounts{"cat": 90, "dog": 90, "elk": 1}, "<nil>; ."},
		"numbers for names":        {"yolo", classCounts{"0": 3, "1": 3}, "only before has [0, 1]"},
		"another spelling":         {"coco", classCounts{"cat": 90, "Dog": 90}, "only before has [Dog]"},
		"a missing folder":         {"imagefolder", classCounts{"dog": 90}, "only Hone [cat, fox]"},
		"a missing kind of object": {"yolo", classCounts{"dog": 90}, "<nil>; No sample of before has cat"},
	} {
		f, warnings := formOf(c.format)
		f.classes = classCounts{"cat": 20, "dog": 20, "fox": 1}

		err := f.checkClasses(c.before)
		if got := fmt.Sprintf("%v; %s.", err, warnings); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestARowGetsTheTypesOfHonesAndNeedsNoSeed(t *testing.T) {
	row := func(text string) []loop.Member { return []loop.Member{{Ext: "table_row.json", Bytes: []byte(text)}} }
	f, _ := formOf("jsonl")
	f.learn(&api.Described{}, row(`{"text": "a", "label": 0, "seed": 7}`))

	members, err := f.apply(row(`{"text": "2", "label": "1"}`))

	if err != nil || string(members[0].Bytes) != `{"label":1,"text":"2"}` || f.labelOf(members) != "1" {
		t.Errorf("got %v, %v", members, err)
	}
}

func TestIfHonesRowsStateTheirLevelsThoseOfBeforeMustToo(t *testing.T) {
	f, _ := formOf("jsonl")
	f.project.Space.Factors = []loop.Factor{{Name: "label", Levels: []loop.Level{{Name: "fee"}, {Name: "lost_card"}}}}
	row := loop.Member{Ext: "table_row.json", Bytes: []byte(`{"text": "a", "label": "fee"}`)}
	f.learn(&api.Described{Scenario: map[string]any{"label": "fee"}}, []loop.Member{row})

	if err := f.checkClasses(classCounts{"fee": 1, "lost_card": 1}); err != nil {
		t.Error(err)
	}
	if f.checkClasses(classCounts{"fee": 1, "Lost Card": 1}) == nil {
		t.Error("another spelling was accepted")
	}
}
