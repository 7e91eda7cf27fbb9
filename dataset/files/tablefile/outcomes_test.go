package tablefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// road is a space whose levels are written as people write them.
func road() *loop.Space {
	levels := func(names ...string) (out []loop.Level) {
		for _, n := range names {
			out = append(out, loop.Level{Name: n, Target: 1 / float64(len(names))})
		}
		return out
	}
	return &loop.Space{Name: "road", Factors: []loop.Factor{
		{Name: "light", Kind: space.Categorical, Levels: levels("low", "day", "None")},
		{Name: "moving", Kind: space.Categorical, Levels: levels("true", "false")},
		{Name: "glove", Kind: space.Categorical, Levels: levels("yes", "no")},
		{Name: "distance_m", Kind: space.Numeric, Levels: []loop.Level{{Name: "near", Target: .5, Low: 0, High: 5}, {Name: "far", Target: .5, Low: 5, High: 50}}},
	}}
}

// fileOf opens a table that a test writes.
func fileOf(t *testing.T, name, text string, r ReadOptions) (*TableFile, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	r.AllowMissingColumns = true
	f, err := OpenTableFile(t.Context(), path, r)
	if err == nil {
		t.Cleanup(func() { f.Close() })
	}
	return f, err
}

// written are the lines that write makes.
func written(t *testing.T, write func(to string) error) ([]string, error) {
	t.Helper()
	to := filepath.Join(t.TempDir(), "rows.ndjson")
	if err := write(to); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(to)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"), nil
}

// The rows of a table as outcomes, whatever people call its columns and however they
// write its values.
func TestOutcomesOfTables(t *testing.T) {
	long.Medium(t)
	ours := OutcomeNames{Space: road(), Metrics: []space.Metric{{Name: "iou", Better: space.Higher}}}
	named := ours
	named.Named = map[string]string{"example": "clip,frame", "group": "clip", "correct": "prediction_ok"}
	compared := ours
	compared.Named = map[string]string{"correct": "label = predicted"}
	rest := ours
	rest.IgnoreUnmatched = true
	labelFactor := OutcomeNames{Space: road(), Named: map[string]string{"label": "y", "prediction": "guess"}}
	labelFactor.Space.Factors[0].Name = "label"

	for name, c := range map[string]struct {
		file, text string
		columns    OutcomeNames
		want       []string
		note       string
	}{
		"as Hone calls them": {"a.csv", "example,light,moving,distance_m,correct,loss,iou\n007,low,true,2.5,false,0.5,1\nb,,,,1,,\n", ours, []string{
			`{"example":"007","scenario":{"light":"low","moving":"true","distance_m":2.5},"correct":false,"loss":0.5,"iou":1}`,
			`{"example":"b","scenario":{"light":null,"moving":null,"distance_m":null},"correct":true,"loss":null,"iou":null}`}, ""},
		"as they are called elsewhere": {"a.csv", "clip,frame,prediction_ok,light\nc1,7,True,low\nc1,8,False,day\n", named, []string{
			`{"example":"c1/7","group":"c1","correct":true,"scenario":{"light":"low"}}`,
			`{"example":"c1/8","group":"c1","correct":false,"scenario":{"light":"day"}}`}, ""},
		"by label and prediction": {"a.csv", "example,label,predicted\na,cat,cat\nb,cat,dog\nc,cat,\n", compared, []string{
			`{"correct":true,"example":"a"}`, `{"correct":false,"example":"b"}`, `{"correct":null,"example":"c"}`}, ""},
		"with answers": {"a.csv", "example,label,prediction\na,3,cat\n", ours, []string{
			`{"example":"a","label":"3","prediction":"cat"}`}, ""},
		"with ignored answers": {"a.csv", "example,label,prediction,correct\na,cat,cat,1\n", rest, []string{
			`{"example":"a","correct":true}`}, ""},
		"with a factor as the label": {"a.csv", "example,y,guess\na,low,day\n", labelFactor, []string{
			`{"scenario":{"label":"low"},"prediction":"day","example":"a"}`}, ""},
		"with a prediction that is spelt like that label": {"a.csv", "example,y,guess\na,LOW,LOW\n", labelFactor, []string{
			`{"scenario":{"label":"low"},"prediction":"low","example":"a"}`}, ""},
		"in other letters": {"a.csv", "Example;Distance m;Moving;Glove;Light;Correct\na;2,5;False;1;LOW;yes\nb;7,5;True;0;None;no\n", ours, []string{
			`{"example":"a","scenario":{"distance_m":2.5,"moving":"false","glove":"yes","light":"low"},"correct":true}`,
			`{"example":"b","scenario":{"distance_m":7.5,"moving":"true","glove":"no","light":"None"},"correct":false}`}, ""},
		"flat NDJSON": {"a.ndjson", `{"example":"a","light":"low","moving":false,"correct":true}` + "\n" + `{"example":"b","correct":false}` + "\n", ours, []string{
			`{"example":"a","scenario":{"light":"low","moving":"false"},"correct":true}`,
			`{"example":"b","scenario":{"light":null,"moving":null},"correct":false}`}, ""},
		"numbers that are none": {"a.ndjson", `{"example":"a","distance_m":1.5,"correct":true}` + "\n" + `{"example":"b","distance_m":NaN,"correct":true}` + "\n", ours, []string{
			`{"example":"a","scenario":{"distance_m":1.5},"correct":true}`,
			`{"example":"b","scenario":{"distance_m":null},"correct":true}`}, ""},
		"NDJSON with a scenario": {"a.ndjson", `{"example":"a","scenario":{"light":"low","distance_m":3},"correct":true}` + "\n", ours, []string{
			`{"example":"a","scenario":{"light":"low","distance_m":3},"correct":true}`}, ""},
		"without a column for the example": {"a.csv", ",light,correct\n0,low,True\n1,day,False\n2,day,False\n", ours, []string{
			`{"example":"a.csv#1","scenario":{"light":"low"},"correct":true}`,
			`{"example":"a.csv#2","scenario":{"light":"day"},"correct":false}`,
			`{"example":"a.csv#3","scenario":{"light":"day"},"correct":false}`}, "they are called a.csv#1 and so on; --example names one"},
		"of deployment, on days as people write them": {"a.csv", "Seen on,light,count\n14.12.2026,low,3\n2.1.2027,day,4\n",
			OutcomeNames{Space: road(), Observed: true, Named: map[string]string{"observed_at": "Seen on"}}, []string{
				`{"observed_at":"2026-12-14","scenario":{"light":"low"},"count":3}`, `{"observed_at":"2027-01-02","scenario":{"light":"day"},"count":4}`}, "begin with the day"},
		"with more than an outcome has": {"a.csv", "example,correct,score,host\na,1,0.5,x\nb,0,0.5,x\nb,0,0.7,x\n", rest, []string{
			`{"example":"a","correct":true}`, `{"example":"b","correct":false}`, `{"example":"b","correct":false}`}, "1 of 3 rows repeat the example of an earlier row"},
		"with what is no value": {"a.csv", "example,light,distance_m,correct\na,dim,about 3,maybe\nb,low,1,true\n", ours, []string{ // the server names them
			`{"example":"a","scenario":{"light":"dim","distance_m":"about 3"},"correct":"maybe"}`,
			`{"example":"b","scenario":{"light":"low","distance_m":1.0},"correct":true}`}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := fileOf(t, c.file, c.text, ReadOptions{Keep: []string{"None"}})
			if err != nil {
				t.Fatal(err)
			}

			var members []OutputField
			got, err := written(t, func(to string) (err error) {
				members, err = f.WriteOutcomes(t.Context(), to, c.columns)
				return err
			})
			if err != nil {
				t.Fatal(err)
			}

			equalLines(t, name, got, c.want)
			if notes := strings.Join(f.NotesOf(members), "\n"); !strings.Contains(notes, c.note) {
				t.Errorf("%q lacks %q", notes, c.note)
			}
		})
	}
}

// Columns that are no part of an outcome are refused with what one types to say what
// they are.
func TestOutcomesRefuse(t *testing.T) {
	ours := OutcomeNames{Space: road()}
	missing := ours
	missing.Named = map[string]string{"example": "imageid"}

	for text, c := range map[string]struct {
		columns OutcomeNames
		want    string
	}{
		"image_id,clip,prediction_ok,lihgt,light\na,c,1,x,low\n": {ours, `"lihgt" (did you mean "light"?) (say what they are, or leave them out: --example image_id --group clip --correct prediction_ok --ignore lihgt; if one is a factor: --rename lihgt=FACTOR)`},
		"example,light\na,low\n":                                 {ours, "no column says whether the model was right (name one that says yes or no with --correct, or two that are compared with --label and --prediction; the columns are example, light)"},
		"file,y_true,y_pred\na,1,1\n":                            {ours, "leave them out: --example file --label y_true --prediction y_pred)"},
		"image_id,correct\na,1\n":                                {missing, `--example: `},
		"example,Light,light_,correct\na,low,low,1\n":            {ours, `columns "Light" and "light_" both map to light`},
		"example,correct,a b,c\na,1,2,3\n":                       {ours, "--ignore 'a b,c'"},
	} {
		f, err := fileOf(t, "a.csv", text, ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.columns.Fields(f)
		if refusal, ok := errors.AsType[*loop.Error](err); !ok || !strings.Contains(refusal.Error(), c.want) {
			t.Errorf("%q: %v\nwant %s", text, err, c.want)
		}
	}
}

// A time of day is the hour that space init makes a level of, in every format.
func TestHoursOfParquet(t *testing.T) {
	space := &loop.Space{Name: "road", Factors: []loop.Factor{{Name: "at", Kind: space.Ordinal, Levels: []loop.Level{{Name: "20:00", Target: 1}}}}}
	f, err := OpenTableFile(t.Context(), write(t, "SELECT 'a' AS example, TIME '20:15:00' AS at, true AS correct", filepath.Join(t.TempDir(), "a.parquet")), ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	got, err := written(t, func(to string) error {
		_, err := f.WriteOutcomes(t.Context(), to, OutcomeNames{Space: space})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	equalLines(t, "hours", got, []string{`{"example":"a","scenario":{"at":"20:00"},"correct":true}`})
}

// A mistake names the user's file, and no copy of it.
func TestBrokenJSON(t *testing.T) {
	_, err := fileOf(t, "a.ndjson", "{\"example\":\"a\"}\n// a remark\n", ReadOptions{})
	if err == nil || !strings.Contains(err.Error(), "a.ndjson") || strings.Contains(err.Error(), "_part") {
		t.Error(err)
	}
}

// A table of partial scenarios is read as requests.
func TestScenariosOfTables(t *testing.T) {
	f, err := fileOf(t, "a.csv", "Light;moving;distance m;Count\nlow;False;;40\n;;;\nDay;;near;3.0\n", ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}

	got, err := written(t, func(to string) error {
		members, err := ScenarioFields(f, road())
		if err == nil {
			err = f.Write(t.Context(), to, members)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	equalLines(t, "scenarios", got, []string{`{"light":"low","moving":"false","distance_m":null,"count":40}`, `{"light":"day","moving":null,"distance_m":"near","count":3}`})
	for text, want := range map[string]string{
		"light,remarks,count\nlow,x,40\n":       "--column remarks=ignore leaves it out",
		"light,distance_m\nlow,2.5\nday,#N/A\n": "a spreadsheet's error",
		"light,count\nlow,40\nday,#DIV/0!\n":    `column count: "#DIV/0!" is not a number of samples`,
	} {
		if f, err = fileOf(t, "a.csv", text, ReadOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := ScenarioFields(f, road()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestExactValuesAreReadInTheNotationOfTheirColumn(t *testing.T) {
	for _, c := range []struct{ cells, column, want string }{
		{"3,25\nday;0,5", "", "3.25 0.5"},
		{"1.000\nday;25.000", "distance_m=number:comma", "1000 25000"},
		{"0.30000000000000004\nday;1e-7", "", "0.30000000000000004 1e-07"},
		{"near\nday;2,5\nday;0,5", "distance_m=number:comma", "near 2.5 0.5"},
	} {
		r := newReader(t)
		f, err := r.read("a.csv", "light;distance_m\nlow;"+c.cells+"\n", ReadOptions{Columns: strings.Fields(c.column)})
		if err != nil {
			t.Fatalf("%q: %v", c.cells, err)
		}
		fields, err := ScenarioFields(f, road())
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for line := range strings.Lines(r.rows(f, fields)) {
			var row map[string]any
			if err := json.Unmarshal([]byte(line), &row); err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprint(row["distance_m"]))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q: got %q, want %s", c.cells, got, c.want)
		}
	}
}

// Labelled examples keep their labels verbatim.
func TestExamplesOfTables(t *testing.T) {
	for name, c := range map[string]struct {
		file, text string
		want       []string
	}{
		"CSV": {"a.csv", "path,Light,Moving,class\n1.png,LOW,True,007\n", []string{`{"path":"1.png","light":"low","moving":"true","class":"007"}`}},
		"NDJSON": {"a.jsonl", `{"path":"1.png","boxes":[{"x":1,"y":2.50}],"n":null}` + "\n{\"path\":\"2.png\"}\n", []string{
			`{"_row":"{\"path\":\"1.png\",\"boxes\":[{\"x\":1,\"y\":2.50}],\"n\":null}"}`, `{"_row":"{\"path\":\"2.png\"}"}`}},
	} {
		f, err := fileOf(t, c.file, c.text, ReadOptions{RawRows: true})
		if err != nil {
			t.Fatal(err)
		}

		got, err := written(t, func(to string) error {
			members, err := ExampleFields(f, road())
			if err == nil {
				err = f.Write(t.Context(), to, members)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		equalLines(t, name, got, c.want)
	}
}

// The reported position of a row is its position in the file.
func TestPlacesOfRows(t *testing.T) {
	f, err := fileOf(t, "a.csv", "March,,\n\nexample,correct,light\na,1,low\n\n\"b\nb\",0,low\nc,1,low\n", ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got := f.Position(1) + ", " + f.Position(2) + ", " + f.Position(3); got != "line 4, line 6, line 8" {
		t.Error(got)
	}
	if f, err = fileOf(t, "a.ndjson", `{"example":"a"}`, ReadOptions{}); err != nil || f.Position(7) != "row 7" {
		t.Error(err)
	}
}

func equalLines(t testing.TB, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got\n  %s\nwant\n  %s", what, strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}
