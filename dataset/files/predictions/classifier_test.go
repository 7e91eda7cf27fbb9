package predictions

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/internal/lists"
)

var animals = []string{"big dog", "cat", "fox"}

func write(t testing.TB, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// readPath reads a table about a.png, b.png, 0.png and 1.png. The classes default to the animals.
func readPath(t testing.TB, c Classifier, path string) (*Table, error) {
	c.Find = ByName([]string{"a.png", "b.png", "0.png", "1.png"})
	if c.Folders == nil {
		c.Folders = animals
	}
	return c.Read(t.Context(), path)
}

// read saves a table under the last word of name.
func read(t testing.TB, c Classifier, name, content string) (*Table, error) {
	name = name[strings.LastIndex(name, " ")+1:]
	return readPath(t, c, filepath.Join(write(t, map[string]string{name: content}), name))
}

// describe returns each image's class and margin, as in "a=cat/0.5", or else the problem.
func describe(table *Table, err error) string {
	if err != nil || table.Unclear != nil {
		return "refused: " + cmp.Or(err, cmp.Or(table, &Table{}).Unclear).Error()
	}
	return strings.Join(lists.Map(lists.SortedKeys(table.ByImage), func(image string) string {
		prediction := table.ByImage[image]
		if prediction.Margin == nil {
			return image[:1] + "=" + prediction.Class
		}
		return fmt.Sprintf("%s=%s/%.2g", image[:1], prediction.Class, *prediction.Margin)
	}), " ")
}

func TestEveryLayoutOfTheSameScoresGivesTheSamePredictions(t *testing.T) {
	const (
		aRanks = `[{"label": "LABEL_1", "score": 0.7}, {"label": "LABEL_2", "score": 0.2}]`
		bRanks = `[{"label": "big dog", "score": 0.5}, {"label": "fox", "score": 0.4}]`
	)
	asPython := strings.NewReplacer(`"`, "'").Replace

	for name, content := range map[string]string{
		"timm's lists.csv":  "filename,index,prob\na.png,[1 2 0],[0.7 0.2 0.1]\nb.png,[0 2 1],\"[5.0e-01 4.0e-01\n 1.0e-01]\"\n",
		"timm's labels.csv": "filename,label,prob\na.png,['cat' 'fox'],[0.7 0.2]\nb.png,['big dog' 'fox'],[0.5 0.4]\n",
		"timm's columns.csv": "filename,index_0,index_1,label_0,label_1,prob_0,prob_1\n" +
			"a.png,1,2,cat,fox,0.7,0.2\nb.png,0,2,big dog,fox,0.5,0.4\n",
		"timm's logits.csv":   "filename,index_0,index_1,logit_0,logit_1\na.png,1,2,-3,-3.5\nb.png,0,2,2.1,2\n",
		"timm's all.csv":      "filename,prob\na.png,[0.1 0.7 0.2]\nb.png,[0.5 0.1 0.4]\n",
		"timm's by file.json": `{"a.png": {"index": [1, 2], "prob": [0.7, 0.2]}, "b.png": {"index": [0, 2], "prob": [0.5, 0.4]}}`,
		"timm's lines.json": `{"filename":"a.png","index":[1,2],"prob":[0.7,0.2]}` + "\n" +
			`{"filename":"b.png","index":[0,2],"prob":[0.5,0.4]}`,
		"timm's split.json": `{"columns":["filename","index","prob"],"data":[["a.png",[1,2],[0.7,0.2]],["b.png",[0,2],[0.5,0.4]]]}`,

		"Ultralytics' rows.csv": "file,name,class,confidence\na.png,cat,1,.7\na.png,fox,2,.2\na.png,big dog,0,.1\n" +
			"b.png,big dog,0,.5\nb.png,fox,2,.4\n",
		"Ultralytics' top five.jsonl": `{"path":"/x/a.png","top1":1,"top5":[1,2,0],"top1conf":0.7,"top5conf":[0.7,0.2,0.1]}` +
			`{"path":"/x/b.png","top1":0,"top5":[0,2,1],"top1conf":0.5,"top5conf":[0.5,0.4,0.1]}`,
		"rows by class.csv": "file,prediction,score\na.png,fox,.2\nb.png,fox,.4\nb.png,big dog,.5\na.png,cat,.7\na.png,cat,.7\n",

		"a pipeline by file.json": `{"a.png": ` + aRanks + `, "b.png": ` + bRanks + `}`,
		"a pipeline by stem.json": `{"model": "vit", "images": {"a": ` + aRanks + `, "b": ` + bRanks + `}}`,
		"a pipeline's rows.json":  `[{"image": "a.png", "result": ` + aRanks + `}, {"image": "b.png", "result": [` + bRanks + `]}]`,
		"a pipeline's cells.csv":  ",file,prediction\n0,a.png,\"" + asPython(aRanks) + "\"\n1,b.png,\"" + asPython(bRanks) + "\"\n",
		"a pipeline's columns.csv": ",0,1\na.png,\"{'label': 'cat', 'score': 0.7}\",\"{'label': 'fox', 'score': 0.2}\"\n" +
			"b.png,\"{'label': 'big dog', 'score': 0.5}\",\"{'label': 'fox', 'score': 0.4}\"\n",
		"LABEL_0.csv": "file,LABEL_0,LABEL_1,LABEL_2\na.png,.1,.7,.2\nb.png,.5,.1,.4\n",
		"pairs.json":  `{"a.png": [["cat", 0.7], ["fox", 0.2]], "b.png": [[0, 0.5], [2, 0.4]]}`,

		"pandas' index.csv":   ",big dog,cat,fox\na.png,.1,.7,.2\nb.png,.5,.1,.4\n",
		"pandas' numbers.csv": ",0,1,2\na.png,.1,.7,.2\nb.png,.5,.1,.4\n",
		"pandas' reset.csv":   ",index,0,1,2\n0,a.png,.1,.7,.2\n1,b.png,.5,.1,.4\n",
		"semicolons.csv":      "\ufeff;Big_Dog;Cat;Fox\r\na.png;0,1;0,7;0,2\r\nb.png;0,5;1,0e-01;0,4\r\n",
		"percents.tsv":        "file\tP(big dog)\tP(cat)\tP(fox)\na.png\t10%\t70.0%\t20 %\nb.png\t50%\t10%\t40%\n",
		"suffixes.csv":        "id,cat_prob,fox_prob,big_dog_prob,blur_score\na,.7,.2,.1,9\nb,.1,.4,.5,9\n",
		"from one.csv":        "file,p1,p2,p3\na.png,.1,.7,.2\nb.png,.5,.1,.4\n",
		"pandas' columns.json": `{"0": {"a.png": 0.1, "b.png": 0.5},
			"1": {"a.png": 0.7, "b.png": 0.1}, "2": {"a.png": 0.2, "b.png": 0.4}}`,
		"pandas' default.json":  `{"file": {"0": "a.png", "1": "b.png"}, "probs": {"0": [0.1, 0.7, 0.2], "1": [0.5, 0.1, 0.4]}}`,
		"pandas' rows.json":     `{"0": {"file": "a.png", "p": [0.1, 0.7, 0.2]}, "1": {"file": "b.png", "p": [0.5, 0.1, 0.4]}}`,
		"pandas' split.json":    `{"columns": [0, 1, 2], "index": ["a.png", "b.png"], "data": [[0.1, 0.7, 0.2], [0.5, 0.1, 0.4]]}`,
		"lists.json":            `{"files": ["a.png", "b.png"], "logits": [[-Infinity, 1.5, 1], [0.5, 0.1, 0.4]]}`,
		"scores by class.json":  `{"a.png": {"cat": 0.7, "fox": 0.2}, "b.png": {"fox": 0.4, "big dog": 0.5}}`,
		"scores by file.json":   `{"a.png": [[0.1, 0.7, 0.2]], "b.png": [0.5, 0.1, 0.4]}`,
		"a loader's label.csv":  "file,label,prob_0,prob_1,prob_2\na.png,0,.1,.7,.2\nb.png,0,.5,.1,.4\n",
		"sorted with class.csv": "file,class,scores\na.png,cat,[.7 .2]\nb.png,big dog,[.5 .4]\n",
		"margins.csv":           "image,prediction,confidence,margin\nC:\\x\\a.png,Cat,.7,.5\nb.jpg,0.0,.5,.1\nother.png,cat,1,1\n",
		"printed.csv": "file,probs\na.png,\"tensor([0.1, 0.7, 0.2], device='cuda:0')\"\n" +
			"b.png,\"[np.float32(0.5), np.float32(0.1), np.float32(0.4)]\"\n",
	} {
		if got := describe(read(t, Classifier{}, name, content)); got != "a=cat/0.5 b=big dog/0.1" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAFolderHasAFileForEachImage(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"save_txt": {
			"predict/0.jpg": "", "predict/labels/0.txt": "0.70 cat\n0.20 fox\n", "predict/labels/1.txt": "0.45 big dog\n0.45 fox\n",
		},
		"to_csv and to_json": {
			"0.csv":      "name,class,confidence\ncat,1,0.7\nbig dog,0,0.2\n",
			"1.png.json": `[{"name":"big dog","class":0,"confidence":0.45},{"name":"cat","class":1,"confidence":0.45}]`,
		},
	} {
		if got := describe(readPath(t, Classifier{}, write(t, files))); got != "0=cat/0.5 1=big dog/0" {
			t.Errorf("%s: %s", name, got)
		}
	}

	got := describe(readPath(t, Classifier{}, write(t, map[string]string{"x.csv": "file\n", "x.json": "[]"})))
	if !strings.Contains(got, "but x.csv, x.json: write one table") {
		t.Error(got)
	}
}

func TestParquetAndGzipAreRead(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "index", Type: arrow.ListOf(arrow.PrimitiveTypes.Int64)},
		{Name: "prob", Type: arrow.ListOf(arrow.PrimitiveTypes.Float32)},
		{Name: "__index_level_0__", Type: arrow.BinaryTypes.String},
	}, nil)
	const rows = `[{"index": [1, 2], "prob": [0.7, 0.2], "__index_level_0__": "a.png"}]`
	table, err := array.TableFromJSON(memory.DefaultAllocator, schema, []string{rows})
	if err != nil {
		t.Fatal(err)
	}
	var parquet, compressed bytes.Buffer
	zip := gzip.NewWriter(&compressed)
	_, err = zip.Write([]byte(rows))
	err = errors.Join(err, zip.Close(), pqarrow.WriteTable(table, &parquet, 10, nil, pqarrow.DefaultWriterProps()))
	if err != nil {
		t.Fatal(err)
	}

	for name, content := range map[string]string{"x.parquet": parquet.String(), "x.json.gz": compressed.String()} {
		if got := describe(read(t, Classifier{}, name, content)); got != "a=cat/0.5" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// example is a table with the beginning of its description, or a part of its refusal.
type example struct {
	classifier  Classifier
	table, want string
}

func check(t *testing.T, examples map[string]example) {
	t.Helper()
	for name, e := range examples {
		if !strings.Contains(name, ".") {
			name += ".csv"
		}
		got := describe(read(t, e.classifier, name, e.table))
		problem, isRefused := strings.CutPrefix(e.want, "refused: ")
		if got != e.want && (!isRefused || !strings.HasPrefix(got, "refused") || !strings.Contains(got, problem)) {
			t.Errorf("%s: %s, want %s", name, got, e.want)
		}
	}
}

func TestOneScoreIsTheConfidenceOrASigmoid(t *testing.T) {
	two := Classifier{Folders: []string{"bad", "good"}}
	check(t, map[string]example{
		"timm's best":     {Classifier{}, "filename,index,prob\na.png,1,0.4\nb.png,2,0.9\n", "a=cat/0.4 b=fox/0.9"},
		"tensors":         {Classifier{}, "file,pred,conf\na.png,tensor(1),tensor(0.4)\n", "a=cat/0.4"},
		"decimal commas":  {Classifier{}, "file;prediction;confidence\na.png;cat;0,93\nb.png;fox;41,0%\n", "a=cat/0.93 b=fox/0.41"},
		"no score":        {Classifier{}, "file,prediction\na.png,cat\nb.png,bird\n", "a=cat b="},
		"stems":           {Classifier{}, ",id,prediction\n0,1,0\n1,0,1\n", "0=cat 1=big dog"},
		"stated class":    {Classifier{}, "file,prediction,probs\na.png,fox,[.7 .2]\nb.png,,[.5 .4]\n", "a=fox/0.5 b=/0.1"},
		"two confidences": {two, "file,prediction,probability\na.png,bad,.6\nb.png,good,.9\n", "a=bad/0.6 b=good/0.9"},
		"sigmoid":         {two, "file,prediction,probability\na.png,bad,.05\nb.png,good,.6\n", "a=bad/0.9 b=good/0.2"},
		"of one class":    {two, "file,prediction,probability\na.png,bad,.05\nb.png,bad,.4\n", "a=bad/0.9 b=bad/0.2"},
		"lower threshold": {two, "file,prediction,prob\na.png,0,.1\nb.png,1,.3\n0.png,1,.6\n", "0=good/0.6 a=bad/0.4 b=good/0"},
		"logit":           {two, "file,prediction,logit\na.png,0,-4\nb.png,1,.5\n", "a=bad/8 b=good/1"},
		"margin":          {two, "file,prediction,margin\na.png,bad,.05\nb.png,good,.6\n", "a=bad/0.05 b=good/0.6"},
		"named class":     {two, "file,p_good\na.png,.05\nb.png,.6\n", "a=bad/0.9 b=good/0.2"},
		"renamed": {
			Classifier{Folders: two.Folders, Source: Source{Rename: map[string]string{"0": "p_good"}}},
			",0\na.png,.05\nb.png,.6\n", "a=bad/0.9 b=good/0.2",
		},
	})
}

func TestAnAmbiguousTableIsRefusedWithARemedy(t *testing.T) {
	two := Classifier{Folders: []string{"bad", "good"}}
	check(t, map[string]example{
		"timm's default": {Classifier{}, "filename,prob\na.png,.7\n", "refused: --include-index"},
		"sorted columns": {Classifier{}, "filename,prob_0,prob_1,prob_2\na.png,.7,.2,.1\nb.png,.5,.4,.1\n", "refused: descending"},
		"sorted list":    {Classifier{}, "filename,prob\na.png,[.7 .2]\n", "refused: descending"},
		"too few":        {Classifier{}, "file,probs\na.png,[.2 .8]\n", "refused: has 2 scores, but the model has 3 classes"},
		"other names":    {Classifier{}, "file,index,label,prob\na.png,0,tench,.9\n", "refused: (tench) are not the names"},
		"other heading":  {Classifier{}, "file,y_hat\na.png,cat\n", "refused: rename: {COLUMN: prediction}"},
		"other spelling": {Classifier{}, "file,cat,fox,Hund\na.png,.1,.2,.7\n", "refused: rename: {Hund: CLASS}"},
		"rivals":         {Classifier{}, "file,prediction\na.png,cat\na.png,fox\n", "refused: add the column confidence"},
		"whose score":    {two, ",0\na.png,.1\n", "refused: rename: {COLUMN: p_good}"},
		"percents":       {two, "file,p_good\na.png,20\n", "refused: no probability"},
		"abbreviated":    {Classifier{}, "file,probs\na.png,[.1 ... .7]\n", "refused: names no class"},
		"other images":   {Classifier{}, "file,prediction\nx.png,cat\n", "refused: no row names one of the images"},
		"only a header":  {Classifier{}, "file,prediction\n", "refused: no rows"},
		"empty":          {Classifier{}, "", "refused: no rows"},
		"no files.json":  {Classifier{}, `[[{"label": "cat", "score": 0.9}]]`, "refused: add the column file"},
		"cut.json":       {Classifier{}, `[{"file": "a.png", "prediction": "cat"},`, "refused: cut short"},
		"cut":            {Classifier{}, "file,prediction,margin\na.png,cat,1\n0.png,cat,1\nb.png,ca", "refused: line 4"},
		"x.parquet":      {Classifier{}, "file,prediction\n", "refused: parquet"},
		"x.xlsx":         {Classifier{}, "PK", "refused: save it as .csv"},
	})
}

func TestNumbersAreReadInTheOrderThatIsCertain(t *testing.T) {
	digits := []string{"1", "2", "3"}
	cased := []string{"Cat", "bird"}
	labels := func(image string) string { return map[string]string{"a.png": "bird", "b.png": "Cat"}[image] }
	const both = "file,prediction\na.png,0\nb.png,1\n"

	check(t, map[string]example{
		"two orders":    {Classifier{Folders: cased}, both, "refused: classes: [cat, dog]"},
		"stated":        {Classifier{Folders: cased, Stated: []string{"bird", "Cat"}}, both, "a=bird b=Cat"},
		"by labels":     {Classifier{Folders: cased, LabelOf: labels}, both, "a=bird b=Cat"},
		"later number":  {Classifier{Folders: []string{"a", "c10", "c2"}}, "file,prediction\na.png,0\n", "refused: number 1 is c10"},
		"names":         {Classifier{Folders: digits}, "file,prediction\na.png,1\nb.png,3\n", "a=1 b=3"},
		"numbers":       {Classifier{Folders: digits}, both, "a=1 b=2"},
		"either":        {Classifier{Folders: digits}, "file,prediction\na.png,1\n", "refused: call their column class_name"},
		"as names":      {Classifier{Folders: digits}, "file,class_name\na.png,1\n", "a=1"},
		"as numbers":    {Classifier{Folders: digits}, "file,index\na.png,1\n", "a=2"},
		"columns":       {Classifier{Folders: digits}, ",1,2,3\na.png,.1,.7,.2\n", "a=2/0.5"},
		"with words":    {Classifier{Folders: []string{"1", "2", "x"}}, "file,prediction\na.png,1\nb.png,x\n", "a=1 b=x"},
		"no class":      {Classifier{}, "file,prediction\na.png,0\nb.png,1\n0.png,-1\n1.png,999\n", "0= 1= a=big dog b=cat"},
		"odd names":     {Classifier{Folders: []string{"(none)", "label"}}, "file,(none),label\na.png,.2,.8\n", "a=label/0.6"},
		"odd answer":    {Classifier{Folders: []string{"(none)", "x"}}, "file,prediction\na.png,(none)\n", "a=(none)"},
		"sorted scores": {Classifier{Folders: digits}, "file,class,scores\na.png,3,[.7 .2]\n", "a=3/0.5"},
		"a class image": {Classifier{Folders: []string{"image", "table", "text"}}, "image,prediction,ms\na.png,text,7\n", "a=text"},
		"empty folder":  {Classifier{Empty: []string{"cat"}}, both, "refused: 1 is cat by the sorted folders, but fox by"},
		"skipped":       {Classifier{Empty: []string{"cat"}}, "file,probs\na.png,[.2 .8]\n", "a=fox/0.6"},
		"counted":       {Classifier{Empty: []string{"cat"}}, "file,probs\na.png,[.2 .8 0]\n", "a=cat/0.6"},
		"own numbering": {
			Classifier{Folders: cased, Stated: cased, Known: Findings{Numbering: map[int]string{0: "bird", 1: "Cat"}}},
			both, "a=bird b=Cat",
		},
	})
}

func TestTheFindingsOfASoundModelSettleThoseOfAPoorOne(t *testing.T) {
	sound := Classifier{Folders: []string{"Cat", "bird"}}
	sound.LabelOf = func(image string) string { return map[string]string{"a.png": "bird", "b.png": "Cat"}[image] }
	table, err := read(t, sound, "x.csv", "file,probs\na.png,[.9 .1]\nb.png,[.2 .8]\n")
	if err != nil {
		t.Fatal(err)
	}
	poor := sound
	poor.Known = table.Findings
	poor.Known.Numbering = nil
	larger := poor
	larger.Folders = []string{"Cat", "ant", "bird"}

	check(t, map[string]example{
		"one class":     {poor, "file,probs\na.png,[.9 .1]\nb.png,[.8 .2]\n", "a=bird/0.8 b=bird/0.6"},
		"swapped":       {poor, "file,probs\na.png,[.1 .9]\nb.png,[.8 .2]\n", "a=Cat/0.8 b=bird/0.6"},
		"diverged":      {poor, "file,probs\na.png,[nan nan]\nb.png,[nan nan]\n", "a= b="},
		"further class": {larger, "file,probs\na.png,[.9 .1 0]\nb.png,[.2 .8 0]\n", "a=ant/0.8 b=bird/0.6"},
	})
}

func TestANewClassCanSeparateTwoOrders(t *testing.T) {
	const both = "file,prediction\na.png,0\nb.png,1\n"
	first, err := read(t, Classifier{Folders: []string{"ant", "bird"}}, "x.csv", both)
	if err != nil {
		t.Fatal(err)
	}
	later := Classifier{Folders: []string{"Cat", "ant", "bird"}, Known: first.Findings}
	later.Known.Numbering = nil
	labelled := func(a, b string) Classifier {
		c := later
		c.LabelOf = func(image string) string { return map[string]string{"a.png": a, "b.png": b}[image] }
		return c
	}

	check(t, map[string]example{
		"timm":         {labelled("ant", "bird"), both, "a=ant b=bird"},
		"torchvision":  {labelled("Cat", "ant"), both, "a=Cat b=ant"},
		"a poor model": {labelled("bird", "Cat"), both, "a=Cat b=ant"},
		"no labels":    {later, both, "refused: classes: [cat, dog]"},
	})
}

func TestFurtherColumnsArePassedOn(t *testing.T) {
	table, err := read(t, Classifier{Further: []string{"latency", "light"}}, "x.csv", "file,label,Latency,note\na.png,1,7,x\n")
	path := filepath.Join(t.TempDir(), "out.csv")
	if err != nil || table.WriteCSV(path) != nil {
		t.Fatal(err)
	}

	if got, _ := os.ReadFile(path); string(got) != "file,prediction,latency\na.png,cat,7\n" {
		t.Errorf("got %q", got)
	}
}

func TestMemoryDoesNotGrowWithTheRows(t *testing.T) {
	const rows = 200_000
	content := "file,prediction,score\n" + strings.Repeat("a.png,cat,.5\n", rows) + "b.png,cat,1\n"
	dir := write(t, map[string]string{"x.csv": content})
	heapAt := map[string]int64{}
	c := Classifier{Folders: animals}
	c.Find = func(name string) string {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		heapAt[name] = int64(stats.HeapAlloc)
		return ByName([]string{"a.png", "b.png"})(name)
	}

	_, err := c.Read(t.Context(), filepath.Join(dir, "x.csv"))

	if growth := heapAt["b.png"] - heapAt["a.png"]; err != nil || growth > rows {
		t.Errorf("the heap has grown by %d bytes: %v", growth, err)
	}
}

func TestATablePastALimitIsRefused(t *testing.T) {
	path := filepath.Join(write(t, map[string]string{"x.csv": ""}), "x.csv")
	if err := os.Truncate(path, maxBytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := readPath(t, Classifier{}, path); !errors.Is(err, errTooLarge) {
		t.Errorf("a large file: %v", err)
	}
	if _, err := read(t, Classifier{}, "x.json", `{"a.png": "`+strings.Repeat("x", maxHeld)); !errors.Is(err, errTooLong) {
		t.Errorf("a long value: %v", err)
	}
}

func FuzzAnyTableIsReadOrRefused(f *testing.F) {
	f.Add("file,index,prob\na.png,[1 2],\"tensor([0.7, 0.2])\"\n")
	f.Add(`{"a.png": [{"label": "cat", "score": 0.7}], "b.png": {"p_cat": 1}}`)
	f.Add(`{"columns": [0, 1], "index": ["a.png"], "data": [[0.1, 0.9]]}`)
	f.Add(`{"file": ["a.png"], "pred": [[["cat", 0.5]]]}`)
	f.Fuzz(func(t *testing.T, content string) {
		for _, name := range []string{"x.csv", "x.json", "a.json", "a.txt"} {
			c := Classifier{Folders: []string{"cat", "fox"}}
			table, _ := read(t, c, name, content)
			for image, prediction := range cmp.Or(table, &Table{}).ByImage {
				if prediction.Class != "" && !lists.Set(c.Folders)[prediction.Class] {
					t.Errorf("%s has the class %q", image, prediction.Class)
				}
			}
		}
	})
}
