package integration

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"hone/tests/long"
)

// plantedRows returns 900 rows. Every third is in the planted slice, which fails at the given
// rate; the others fail in 8 %.
func plantedRows(rate float64, row func(i int, in, correct bool) string) []string {
	rng := rand.New(rand.NewPCG(30, 1))
	rows := make([]string, 900)
	for i := range rows {
		in := i%3 == 0
		rows[i] = row(i, in, rng.Float64() >= either(in, rate, .08))
	}
	return rows
}

func either[T any](first bool, a, b T) T {
	if first {
		return a
	}
	return b
}

func saved(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

type listedFinding struct {
	Name, Kind, SQL string
	N               int
}

func findingsOf(t *testing.T, args ...string) (found []listedFinding, notes string) {
	t.Helper()
	code, stdout, stderr := hone(t, "", append([]string{"slices", "--output", "json"}, args...)...)
	if err := json.Unmarshal([]byte(stdout), &found); code != 0 || err != nil {
		t.Fatalf("exit code %d, %v: %s", code, err, stderr)
	}
	return found, stderr
}

// A slice without finite losses is described by its counts, and not as failing.
func TestUnknownErrorSentence(t *testing.T) {
	rows := plantedRows(0, func(i int, in, _ bool) string {
		return either(in, "fp16,", "fp32,") + either(i%6 == 0, "inf", fmt.Sprint(float64(i%7)/10))
	})
	_, stdout, stderr := hone(t, "", "slices", saved(t, "t.csv", "dtype,loss\n"+strings.Join(rows, "\n")), "--error", "loss")
	if want := "dtype=fp16 has no finite loss in 150 of 300 rows (50.0%), against 0.0% elsewhere.\n"; !strings.Contains(stdout, want) {
		t.Errorf("want %q in %s%s", want, stdout, stderr)
	}
}

// However a table spells the slice that fails, that slice is the first finding, with exactly its
// 300 rows, and the finding's SQL selects those rows.
func TestPlantedSliceInEveryNotation(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	column := func(header string, rate float64, inside string, outside ...string) string {
		return header + ";correct\n" + strings.Join(plantedRows(rate, func(i int, in, correct bool) string {
			return fmt.Sprintf("%s;%v", either(in, inside, outside[i/3%len(outside)]), correct)
		}), "\n")
	}

	objects := func(format string, inside string, outside ...string) []string {
		return plantedRows(.7, func(i int, in, correct bool) string {
			return fmt.Sprintf(format, i, either(in, inside, outside[i%2]), correct)
		})
	}

	for name, c := range map[string]struct {
		file, text string
		flags      []string
		want, kind string
	}{
		"a column that explains nearly all failures": {text: column("codec", 1, "av1", "h264", "vp9"), want: "codec=av1"},
		"apostrophes between thousands":              {text: column("mass", .7, "12'500", "980", "1'200"), want: "mass=12500"},
		"points between thousands":                   {text: column("preis", .7, "12.500", "980,5", "1.200"), want: "preis=12500"},
		"versions":                                   {text: column("cuda", .7, "12.10", "12.1", "11.8"), want: "cuda=12.10"},
		"mixed units":                                {text: column("size", .7, "1.5 MB", "200 kB", "900 kB"), want: "size="},
		"French months":                              {text: column("jour", .7, "3 août 2025", "3 févr. 2025", "9 déc. 2025"), want: "jour"},
		"levels that differ by case":                 {text: column("token", .7, "US", "us", "them", "we", "they"), want: "token=US"},
		"a level called None":                        {text: column("augmentation", .7, "None", "Flip", "Crop"), want: "augmentation=None"},
		"class numbers":                              {text: column("label", .7, "2", "0", "1", "3", "4"), want: "label=2"},
		"missing values":                             {text: column("gps", .7, "", "fix", "float"), want: "gps"},
		"verdicts": {text: "os,correct\n" + strings.Join(plantedRows(.7, func(i int, in, correct bool) string {
			return either(in, "ios,", either(i%2 == 0, "android,", "linux,")) + either(correct, "passed", "failed")
		}), "\n"), want: "os=ios"},
		"losses that are not finite": {text: "dtype,loss\n" + strings.Join(plantedRows(.7, func(i int, in, correct bool) string {
			return either(in, "fp16,", either(i%2 == 0, "fp32,", "bf16,")) + either(in && !correct, "inf", fmt.Sprint(float64(i%7)/10))
		}), "\n"), flags: []string{"--error", "loss"}, want: "dtype=fp16", kind: "unknown_error"},
		"tags": {file: "t.jsonl", text: strings.Join(objects(`{"id":"e%d","topics":%s,"correct":%v}`, `["law","tax"]`, `["law"]`, `["art"]`), "\n"), want: "tax"},
		"a list of objects": {file: "t.jsonl", want: "lang=sw",
			text: strings.Join(objects(`{"turns":[{"role":"user","text":"q%d"}],"lang":%q,"correct":%v}`, "sw", "en", "fi"), "\n")},
		"rows deep in a document": {file: "t.json", want: "lang=sw",
			text: `{"version":3,"eval":{"models":["a"],"samples":[` + strings.Join(objects(`{"id":"e%d","lang":%q,"correct":%v}`, "sw", "en", "fi"), ",") + "]}}"},
		"rows by key": {file: "t.json", text: "{" + strings.Join(objects(`"utt-%d":{"lang":%q,"correct":%v}`, "sw", "en", "fi"), ",") + "}", want: "lang=sw"},
	} {
		t.Run(name, func(t *testing.T) {
			file := saved(t, either(c.file == "", "t.csv", c.file), c.text)
			found, notes := findingsOf(t, append(c.flags, file)...)
			if len(found) == 0 || !strings.Contains(found[0].Name, c.want) || found[0].N != 300 || c.kind != "" && found[0].Kind != c.kind {
				t.Fatalf("found %+v, want %s first\n%s", found, c.want, notes)
			}
			if _, notes = findingsOf(t, append(c.flags, file, "--where", "NOT coalesce("+found[0].SQL+", false)")...); !strings.Contains(notes, "600 rows") {
				t.Errorf("%s does not leave 600 rows:\n%s", found[0].SQL, notes)
			}
		})
	}
}

// A merged cell holds for all of its rows.
func TestMergedCells(t *testing.T) {
	book := excelize.NewFile()
	rng := rand.New(rand.NewPCG(30, 2))
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	must(book.SetSheetRow("Sheet1", "A1", &[]any{"correct", "shift"}))

	for block, shift := range []string{"early", "night", "late"} {
		first := 2 + 100*block
		for row := first; row < first+100; row++ {
			must(book.SetCellValue("Sheet1", fmt.Sprint("A", row), rng.Float64() > either(shift == "night", .6, .1)))
		}
		must(book.SetCellValue("Sheet1", fmt.Sprint("B", first), shift))
		must(book.MergeCell("Sheet1", fmt.Sprint("B", first), fmt.Sprint("B", first+99)))
	}

	file := filepath.Join(t.TempDir(), "t.xlsx")
	must(book.SaveAs(file))
	if found, notes := findingsOf(t, file); len(found) != 1 || found[0].Name != "shift=night" || found[0].N != 100 {
		t.Errorf("%+v\n%s", found, notes)
	}
}

// A column that explains most errors is reported with a warning, the search goes on among the other
// rows, and a drafted space keeps the column.
func TestPossibleLeakageIsReportedFirst(t *testing.T) {
	rng := rand.New(rand.NewPCG(30, 3))
	text := "codec,site,correct\n"
	for i := range 3000 {
		broken, far := i%4 == 0, i%50 == 1
		text += fmt.Sprintf("%s,%s,%v\n", either(broken, "av1", "h264"), either(far, "far", "near"), !broken && rng.Float64() > either(far, .3, .003))
	}

	file := saved(t, "t.csv", text)
	if found, notes := findingsOf(t, file); len(found) != 2 || found[0].Name != "codec=av1" || found[0].Kind != "possible_leakage" || found[1].Name != "site=far" {
		t.Errorf("%+v\n%s", found, notes)
	}
	if _, draft, _ := hone(t, "", "space", "init", "--from", file, "--error", "not correct"); !strings.Contains(draft, "name: codec") {
		t.Errorf("the draft lacks the column:\n%s", draft)
	}
}

// Rows that repeat an identifier are grouped by it, and an effect of the group is reported once.
func TestRepeatedExamples(t *testing.T) {
	rng := rand.New(rand.NewPCG(30, 4))
	text := "doc_id,subject,batch,prompt,correct\n"
	for doc := range 400 {
		hard, batch := doc%4 == 0, rng.IntN(12)
		known := rng.Float64() > either(hard, .65, .15)
		for _, prompt := range []string{"plain", "cot", "few", "json", "terse", "long"} {
			text += fmt.Sprintf("doc-%d,%s,b%d,%s,%v\n", doc, either(hard, "law", "art"), batch, prompt, known != (rng.Float64() < .05))
		}
	}

	file := saved(t, "t.csv", text)
	for _, flags := range [][]string{nil, {"--group", "doc_id"}} {
		if found, notes := findingsOf(t, append(flags, file)...); len(found) != 1 || found[0].Name != "subject=law" || !strings.Contains(notes, "400 groups") {
			t.Errorf("%v: %+v\n%s", flags, found, notes)
		}
	}
}

// --compare finds where a model is worse than its baseline, not where both are bad.
func TestCompare(t *testing.T) {
	rng := rand.New(rand.NewPCG(30, 5))
	before, after, long, wide := "id,lang,correct\n", "id,lang,correct\n", "id,model,lang,correct\n", "lang,old_ok,correct\n"
	for i := range 1500 {
		lang := []string{"en", "sw", "fi"}[i%3]
		old := rng.Float64() > either(lang == "sw", .6, .1)
		now := (old != (rng.Float64() < .03)) && (lang != "fi" || rng.Float64() > .25)
		before += fmt.Sprintf("e%d,%s,%v\n", i, lang, old)
		after += fmt.Sprintf("e%d,%s,%v\n", i, lang, now)
		long += fmt.Sprintf("e%d,a,%s,%v\ne%[1]d,b,%[2]s,%[4]v\n", i, lang, old, now)
		wide += fmt.Sprintf("%s,%v,%v\n", lang, old, now)
	}

	for _, args := range [][]string{
		{saved(t, "after.csv", after), "--compare", saved(t, "before.csv", before)},
		{saved(t, "long.csv", long), "--compare", "model=a,b"},
		{saved(t, "wide.csv", wide), "--compare", "not old_ok"},
	} {
		if found, notes := findingsOf(t, args...); len(found) != 1 || found[0].Name != "lang=fi" || found[0].Kind != "regression" || found[0].N != 500 {
			t.Errorf("%v: %+v\n%s", args[1:], found, notes)
		}
	}
}
