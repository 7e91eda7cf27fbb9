package evalfile

import (
	"fmt"
	"path/filepath"
	"testing"

	"hone/internal/lists"
	"hone/tests/long"
)

var fourFiles = map[string]string{"bolt/1.png": "a", "bolt/2.png": "b", "screw/3.png": "c", "screw/4.png": "d"}

// assumed makes the ground truth a project's default, whose training names some further evaluation data.
func assumed(named ...string) func(*Options) {
	return func(o *Options) {
		o.Training.IsTruthAssumed = true
		o.Training.NamedTests = named
	}
}

func TestAnExampleWithoutARowIsAFailure(t *testing.T) {
	long.Medium(t)
	const (
		predictions = "file,prediction\nbolt/1.png,bolt\nscrew/3.png,screw\n"
		judged      = "example,label,correct\nbolt/1.png,bolt,1\nscrew/3.png,screw,1\n"
		counts      = "class,correct,total\nbolt,2,2\nscrew,1,1\n"
		half        = "bolt 1/2 screw 1/2"
		all         = "bolt 1/1 screw 1/1"
		warning     = "no prediction for 2 of the 4 examples"
	)
	otherSet := func(names ...string) func(*Options) {
		return func(o *Options) { o.Training.OtherSets = func() [][]string { return [][]string{names} } }
	}
	trials := map[string]trial{
		"predictions":             {content: predictions, want: half, warns: warning},
		"of a default truth":      {content: predictions, change: assumed("other", "data"), want: half, warns: warning},
		"rows with their results": {content: judged, want: half, warns: warning},
		"names that may coincide": {
			content: replaced(judged, "bolt/", "", "screw/", ""),
			change:  assumed(),
			says:    "write ground_truth: {held-out: ",
		},
		"the files of another set": {content: replaced(judged, ".png", "0.png"), change: assumed(), want: all},
		"rows without names":       {content: "label,prediction\nbolt,bolt\n", says: "{COLUMN: example}"},
		"all rows without names":   {content: "label,correct\nbolt,1\nbolt,1\nbolt,1\nbolt,0\n", want: "bolt 3/4"},
		"a metric":                 {content: "example,iou\nbolt/1.png,0.9\n", metric: "iou", says: "report every example"},
		"a part that is pushed":    {content: predictions, change: asPush, says: "for every example at once"},
		"the rest is another set":  {content: predictions, change: otherSet("bolt/2.png", "screw/4.png"), want: all},
		"a set that overlaps": {
			content: predictions,
			change:  otherSet("bolt/1.png", "bolt/2.png", "screw/4.png"),
			want:    half,
			warns:   warning,
		},
		"the rest is not selected": {
			content: "file,prediction,fold\n1.png,bolt,a\n2.png,bolt,b\n3.png,screw,a\n",
			change:  func(o *Options) { o.Table.Sheet = "fold=a" },
			want:    "bolt 1/1 screw 1/2",
			warns:   "1 of the 3",
		},
		"counts":                    {content: counts, want: "bolt 2/2 screw 1/2", warns: "1 of the 4"},
		"rows with counts":          {content: "label,prediction,count\nbolt,bolt,2\n", want: "bolt 2/2 screw 0/2", warns: warning},
		"printed counts":            {content: "Got 2/2\n", change: printed("Got {correct}/{total}"), want: "unknown 2/4", warns: warning},
		"counts of a default truth": {content: counts, change: assumed(), says: "write ground_truth"},
		"counts of other data":      {content: counts, change: assumed("other", "data"), want: "bolt 2/2 screw 1/1"},
		"a metric of too few":       {content: "true,bolt,screw\nbolt,2,0\nscrew,0,1\n", metric: "f1", says: "report every example"},
	}
	for name, c := range trials {
		c.truth = fourFiles
		trials[name] = c
	}
	runTrials(t, trials)
}

func TestAnOmittedExampleGetsTheNameThatAnotherModelGivesIt(t *testing.T) {
	for first, want := range map[string]string{"val/bolt/1.png": "val/screw/4.png", "bolt/1": "screw/4", "1.png": "4.png"} {
		results, err := trial{content: "example,correct\n" + first + ",1\n", truth: fourFiles}.read(t)
		if err != nil {
			t.Fatal(err)
		}
		names := lists.Map(rowsOf(t, results), func(o row) string { return o.text(exampleField) })
		if names[len(names)-1] != want {
			t.Errorf("beside %s: %v, want %s", first, names, want)
		}
	}
}

func TestAnEmptyPredictionBesideALabelIsAFailure(t *testing.T) {
	results, err := trial{content: "example,label,prediction\na,bolt,bolt\nb,bolt,\n"}.read(t)
	if err != nil {
		t.Fatal(err)
	}
	if rows := rowsOf(t, results); rows[1][correctField] != false {
		t.Errorf("got %v", rows)
	}
}

func TestOmissionsAreFoundInTheFolderThatOnlyTheTrainingNames(t *testing.T) {
	dir := t.TempDir()
	for name, content := range fourFiles {
		writeFile(t, filepath.Join(dir, name), content)
	}

	runTrials(t, map[string]trial{
		"rows": {
			content: fmt.Sprintf("file,prediction\n%s/bolt/1.png,bolt\n", dir),
			change:  assumed(dir),
			want:    "bolt 1/2 screw 0/2",
			warns:   "3 of the 4",
		},
		"counts":     {content: "Got 3/3\n", change: func(o *Options) { assumed(dir)(o); o.Pattern = "Got {correct}/{total}" }, says: "write ground_truth"},
		"all counts": {content: "class,correct,total\nbolt,2,2\nscrew,1,2\n", change: assumed(dir), want: "bolt 2/2 screw 1/2"},
	})
}

func TestOmissionsAreFoundInTheTrainersChangedCopy(t *testing.T) {
	copied := t.TempDir()
	writeFile(t, filepath.Join(copied, "bolt/1.png"), "resized")

	runTrials(t, map[string]trial{"a resized image": {
		content: fmt.Sprintf("file,prediction\n%s/bolt/1.png,bolt\n", copied),
		truth:   fourFiles,
		change:  func(o *Options) { o.Training.TruthCopy = copied },
		want:    "bolt 1/2 screw 0/2",
		warns:   "3 of the 4",
	}})
}

func TestOnlyTheRowsOfTheNamedSetCount(t *testing.T) {
	const log = "split,top1\ntest,0.61\ntrain,0.99\n"
	const examples = "example,label,correct,split\na,bolt,0,test\nb,bolt,1,train\n"
	named := func(set, part string) func(*Options) {
		return func(o *Options) {
			o.SetName = set
			o.Table.Sheet = part
		}
	}

	runTrials(t, map[string]trial{
		"by its name":           {content: log, metric: "top1", change: named("test", ""), want: "all=0.61"},
		"by a synonym":          {content: log, metric: "top1", change: named("held-out@2", ""), want: "all=0.61"},
		"under another heading": {content: replaced(log, "split", "data"), metric: "top1", change: named("test", ""), want: "all=0.61"},
		"in the last epoch": {
			content: "epoch,phase,top1\n1,val,0.5\n1,train,0.8\n2,val,0.6\n2,train,0.9\n",
			metric:  "top1",
			change:  named("validation", ""),
			want:    "all=0.6",
		},
		"of another name":   {content: log, metric: "top1", change: named("field", ""), says: "add #split=test"},
		"as selected":       {content: log, metric: "top1", change: named("field", "split=train"), want: "all=0.99"},
		"only the training": {content: "split,top1\ntrain,0.99\n", metric: "top1", change: named("test", ""), says: "#split="},
		"examples":          {content: examples, change: named("held-out", ""), want: "bolt 0/1"},
		"unknown examples":  {content: examples, change: named("field", ""), says: "add #split=test"},
	})
}
