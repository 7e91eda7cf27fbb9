package evalfile

import (
	"fmt"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/tests/long"
)

func TestARowWithACountStandsForThatManyExamples(t *testing.T) {
	long.Medium(t)
	const table = "label,prediction,count\nbolt,bolt,9\nbolt,screw,1\nscrew,screw,3\nscrew,bolt,3\n"
	const want = "bolt 9/10 screw 3/6"

	runTrials(t, map[string]trial{
		"in a project":       {content: table, want: want, says: "rows with counts (16 examples)"},
		"pushed":             {content: table, change: asPush, want: want},
		"named by pandas":    {content: replaced(table, "count", "size"), want: want},
		"under another name": {content: replaced(table, "count", "Anzahl"), says: "{Anzahl: count}"},
		"an unused column":   {content: table, rename: []string{"count=unused"}, want: "bolt 1/2 screw 1/2"},
		"a size of examples": {content: replaced(table, "count", "size") + "bolt,bolt,4\n", want: "bolt 2/3 screw 1/2"},
		"with a total":       {content: table + "All,All,16\n", want: want},
		"with class numbers": {content: replaced(table, "bolt", "0", "screw", "2"), factor: "label", want: want},
		"by a factor":        {content: "light,correct,count\nday,1,9\nday,0,1\nnight,1,0\n", want: "unknown 9/10"},
		"in each epoch":      {content: "epoch,label,correct,count\n1,bolt,no,5\n2,bolt,yes,5\n", want: "bolt 5/5"},
		"beside a file":      {content: "file,label,correct,count\na.png,bolt,true,7\n", want: "bolt 1/1"},
		"of two sets":        {content: "split,correct,count\ntrain,yes,5\ntest,yes,5\n", says: "several sets (test, train)"},
		"a share":            {content: table + "hex_nut,bolt,0.5\n", says: "line 6: the count"},
	})
}

func TestCountedFailuresGetTheFirstNumbersOfTheirClass(t *testing.T) {
	results, err := trial{content: "label,prediction,count\nbolt,bolt,2\nbolt,screw,1\n"}.read(t)
	if err != nil {
		t.Fatal(err)
	}

	got := lists.Map(rowsOf(t, results), func(o row) string { return o.text(exampleField) + " " + o.text(predictionField) })

	if fmt.Sprint(got) != "[(counted) bolt #1 screw (counted) bolt #2 bolt (counted) bolt #3 bolt]" {
		t.Errorf("got %v", got)
	}
}

func TestClassNumbersBecomeNames(t *testing.T) {
	const table = "example,label,prediction\na,0,0\nb,1,2\nc,2,2.0\n"
	const want = "bolt 1/1 hex_nut 0/1 screw 1/1"
	unpadded := []string{"c1", "c10", "c2"}

	runTrials(t, map[string]trial{
		"by the sorted folders": {content: table, want: want, says: "0 is bolt"},
		"of the factor label":   {content: table, factor: "label", want: want},
		"only the predictions":  {content: "label,prediction\nbolt,LABEL_0\nhex_nut,LABEL_2\nscrew,LABEL_2\n", want: want},
		"by a stated order": {
			content: table,
			change:  func(o *Options) { o.Classes = []string{"screw", "bolt", "hex_nut"} },
			want:    "bolt 0/1 hex_nut 1/1 screw 1/1",
		},
		"by the examples' own folders": {
			content: "example,label,prediction\nscrew/a.png,0,0\nbolt/a.png,1,1\nhex_nut/a.png,2,0\n",
			want:    want,
		},
		"where trainers differ": {content: table, classes: unpadded, says: "timm's order"},
		"where the sizes of the classes decide": {
			content: "class,recall,support\n0,1,1\n1,0.5,2\n2,0,3\n",
			classes: unpadded,
			truth:   classFolders(map[string]int{"c1": 1, "c2": 2, "c10": 3}),
			want:    "c1 1/1 c10 0/3 c2 1/2",
		},
		"unless they are names":     {content: "label,prediction\n5,5\n7,5\n", classes: []string{"5", "7"}, want: "5 1/1 7 0/1"},
		"predictions that fit none": {content: "label,prediction\nbolt,7\nscrew,9\n", says: "classes: [cat, dog]"},
		"unless they do not fit":    {content: "label,prediction\n1,1\n3,1\n", want: "1 1/1 3 0/1", warns: "classes: [cat, dog]"},
	})
}

func TestPredictionsGetTheLabelsOfTheirFiles(t *testing.T) {
	long.Medium(t)
	truth := map[string]string{"bolt/1.png": "", "bolt/2.png": "", "Hex-Nut/1.png": ""}
	const table = "file,prediction\n/data/val/bolt/1.png,bolt\n2.png,screw\nHex-Nut\\1,Hex Nut\n"
	const want = "bolt 1/2 hex_nut 1/1"

	runTrials(t, map[string]trial{
		"by any end of the path": {content: table, truth: truth, want: want, says: "with the labels in"},
		"of the factor label":    {content: table, truth: truth, factor: "label", want: want},
		"pushed":                 {content: table, truth: truth, change: asPush, want: want},
		"without an answer":      {content: replaced(table, "screw", ""), truth: truth, want: want},
		"as timm writes them": {
			content: "filename,index,prob\nbolt/1.png,0,0.9\nbolt/2.png,2,0.8\nHex-Nut/1.png,1,0.7\n",
			rename:  []string{"index=prediction"},
			truth:   truth,
			want:    want,
		},
		"by the folder alone": {content: "path,prediction\ntest/bolt/7.png,screw\n", want: "bolt 0/1"},
		"an ambiguous name":   {content: "file,prediction\n1.png,bolt\n", truth: truth, says: "several files"},
		"an unknown name":     {content: "file,prediction\n9.png,bolt\n", truth: truth, says: `line 2: "9.png" is no file`},
		"a file twice":        {content: table + "bolt/2.png,bolt\n", truth: truth, says: "is repeated"},
		"probabilities":       {content: "file,prediction\n2.png,0.93\n", truth: truth, says: "no prediction (0.93)"},
		"no ground truth":     {content: "file,prediction\n2.png,bolt\n", says: "ground_truth"},
	})
}

func TestAScriptNamesSamplesByTheirFiles(t *testing.T) {
	results, err := trial{content: "sample,prediction,unseen\ntrain/bolt/key.png,screw,True\n"}.read(t)
	if err != nil {
		t.Fatal(err)
	}

	outcome := rowsOf(t, results)[0]
	isNamed := outcome[sampleField] == loop.Digest{1}.String() && outcome[exampleField] == "r2-c0-i7"
	if !isNamed || outcome[correctField] != false || results.Unseen != 1 {
		t.Errorf("got %v, with %d unseen", outcome, results.Unseen)
	}

	_, err = trial{content: "sample,correct\nother.png,true\n"}.read(t)
	if err == nil || !strings.Contains(err.Error(), "no file of {data}") {
		t.Errorf("got %v", err)
	}
}

func TestPredictionsUnderOtherHeadingsGetARemedyThatWorks(t *testing.T) {
	long.Medium(t)
	const rows = "\na.png,bolt,bolt\nb.png,bolt,screw\nc.png,screw,screw\n"
	trials := map[string]trial{}
	for _, names := range []string{"y_true,y_pred", "actual,predicted", "true_label,predicted_label", "class,pred_class"} {
		label, prediction, _ := strings.Cut(names, ",")
		table := "file," + names + rows
		remedy := fmt.Sprintf("rename: {%s: label, %s: prediction}", label, prediction)
		flags := fmt.Sprintf("--label %s --prediction %s", label, prediction)
		rename := []string{label + "=label", prediction + "=prediction"}

		trials[names] = trial{content: table, says: remedy}
		trials[names+" with a task"] = trial{content: table, metric: "f1", says: remedy}
		trials[names+" pushed"] = trial{content: table, factor: "label", change: asPush, says: flags}
		trials[names+" renamed"] = trial{content: table, rename: rename, want: "bolt 1/2 screw 1/1"}
	}
	trials["only the prediction"] = trial{content: "file,label,pred" + rows, says: "rename: {pred: prediction}"}
	trials["only the label"] = trial{content: "file,target,prediction" + rows, says: "rename: {target: label}"}
	trials["with counts"] = trial{content: "label,pred,count\nbolt,bolt,3\nbolt,screw,1\n", says: "{pred: prediction}"}
	trials["in another language"] = trial{content: "Datei,Soll,Ist" + rows, says: "Its columns are Datei, Soll, Ist"}

	runTrials(t, trials)
}

func TestRowsAreSelectedFromCSV(t *testing.T) {
	const table = "example,label,correct,split\na,bolt,1,test\nb,bolt,0,test\nc,bolt,1,val\n"
	where := func(condition string) func(*Options) { return func(o *Options) { o.Table.Sheet = condition } }

	runTrials(t, map[string]trial{
		"two rows": {content: table, change: where("split=test"), want: "bolt 1/2"},
		"one row":  {content: table, change: where("split=val"), want: "bolt 1/1"},
	})
}

func TestRowsWithoutALabelYetCanBeSkipped(t *testing.T) {
	skipping := func(o *Options) {
		asPush(o)
		o.SkipsUnlabelled = true
	}
	const table = "example,label,prediction\na,,bolt\nb,Pending,bolt\nc,bolt,bolt\n"

	runTrials(t, map[string]trial{
		"blank or pending":  {content: table, change: skipping, want: "bolt 1/1", says: "Skipped 2 rows"},
		"a predicted class": {content: table + "d,Pending,Pending\n", change: skipping, want: "Pending 1/2 bolt 1/1"},
		"no label at all":   {content: "example,label,prediction\na,todo,bolt\n", change: skipping, says: "no row has"},
	})
}
