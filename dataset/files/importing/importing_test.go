package importing

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/loop/sample"
)

const importSpace = `
name: lab
factors:
  - {name: light, levels: {low: 0.3, high: 0.7}}
  - {name: glove, levels: {"true": 0.5, "false": 0.5}}
  - {name: colour, levels: {red: 0.5, "3": 0.5}, when: {glove: "true"}}
  - {name: distance, kind: numeric, edges: [0, 1, 4]}
`

// surveyed is what an import makes of a layout of files: a line per example, or the
// mistakes. A file "-> TARGET" is a link, "sparse" one of 2 GiB, and a name that ends
// with a slash a folder.
func surveyed(t *testing.T, layout map[string]string, name string, options Options) (lines []string, i *Import, err error) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range layout {
		path := filepath.Join(dir, name)
		must := func(err error) {
			if err != nil {
				t.Helper()
				t.Fatal(err)
			}
		}
		must(os.MkdirAll(filepath.Dir(path), 0o755))

		target, link := strings.CutPrefix(content, "-> ")
		switch {
		case link:
			must(os.Symlink(target, path))
		case content == "sparse":
			must(os.WriteFile(path, nil, 0o644))
			must(os.Truncate(path, 2<<30))
		case strings.HasSuffix(name, "/"):
			must(os.MkdirAll(path, 0o755))
		default:
			must(os.WriteFile(path, []byte(content), 0o644))
		}
	}

	space, err := spec.ParseSpace([]byte(importSpace))
	if err != nil {
		t.Fatal(err)
	}
	if options.Root != "" {
		options.Root = filepath.Join(dir, options.Root)
	}

	options.Read = readPlain
	i = &Import{Space: &space}
	if i.source, err = Open(t.Context(), filepath.Join(dir, name), &space, options); err != nil {
		return nil, i, err
	}
	defer i.source.Close()

	if err := i.validate(t.Context()); err != nil {
		return nil, i, err
	}

	for x, err := range i.source.examples {
		if err != nil {
			t.Fatal(err)
		}

		members, err := i.source.members(x)
		if err != nil {
			t.Fatal(err)
		}

		line := x.id
		for _, m := range members {
			line += fmt.Sprintf(" %s=%s", m.Ext, m.Bytes)
		}

		scenario, _ := x.scenario(i.Space)
		for _, f := range slices.Sorted(maps.Keys(scenario)) {
			line += fmt.Sprintf(" %s:%v", f, scenario[f])
		}
		lines = append(lines, line)
	}

	return lines, i, nil
}

// readPlain reads a table whose values are texts (.csv), or are as JSON has them (.jsonl).
// Real users' files are read by package tablefile.
func readPlain(_ context.Context, name, dir string) (*ExampleTable, error) {
	table := &ExampleTable{Rows: filepath.Join(dir, "rows"), Position: func(row int64) string { return fmt.Sprint("line ", row) }}
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}

	if filepath.Ext(name) == ".csv" {
		lines, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
		if err != nil {
			return nil, err
		}

		table.Columns, text = lines[0], nil
		for _, line := range lines[1:] {
			row := map[string]any{}
			for i, column := range table.Columns {
				if row[column] = line[i]; line[i] == "" {
					row[column] = nil
				}
			}
			encoded, _ := json.Marshal(row)
			text = append(append(text, encoded...), '\n')
		}
		table.Position = func(row int64) string { return fmt.Sprint("line ", row+1) }
	}

	for line := range bytes.Lines(text) {
		row := map[string]any{}
		if json.Unmarshal(line, &row) == nil {
			for column := range row {
				if !slices.Contains(table.Columns, column) {
					table.Columns = append(table.Columns, column)
				}
			}
		}
	}
	return table, os.WriteFile(table.Rows, text, 0o600)
}

func TestImportLayouts(t *testing.T) {
	for name, x := range map[string]struct {
		layout  map[string]string
		from    string
		options Options
		want    []string
	}{
		"a folder": {map[string]string{"in/a/b.png": "P", "in/a/b.json": `{"light":"low","distance":0.5,"boxes":[1]}`, "in/c.PNG": "Q", "in/.hidden.png": "H",
			"in/.git/x.y": "G", "in/README": "R", "in/d.seg.png": "S", "in/d.png": "T", "in/e.json": `[1,2]`}, "in", Options{},
			[]string{`a/b json={"light":"low","distance":0.5,"boxes":[1]} png=P distance:0.5 light:low`, "c png=Q", "d png=T seg.png=S"}},
		"numbers in names": {map[string]string{"f_0.5.png": "P", "f_0.5.json": `{"light":"low"}`, "f_0.7.png": "Q"}, "", Options{},
			[]string{`f_0.5 json={"light":"low"} png=P light:low`, "f_0.7 png=Q"}},
		"folders of levels": {map[string]string{"low/1.png": "P", "high/1.png": "Q", "high/1.json": `{"light":"low"}`}, "", Options{},
			[]string{`high/1 json={"light":"low"} png=Q light:low`, "low/1 png=P light:low"}},
		"COCO in a folder": {map[string]string{"train/1.jpg": "P", "a/all.json": `{"images":[{"id":7,"file_name":"1.jpg","light":"low"}],"annotations":[{"image_id":7,"bbox":[1,2]}]}`}, "", Options{ID: "id"},
			[]string{`7 jpg=P label.json={"annotations":[{"bbox":[1,2]}]} light:low`}},
		"COCO beside a folder": {map[string]string{"train/1.jpg": "P", "all.json": `{"images":[{"id":7,"file_name":"1.jpg"}],"annotations":[]}`}, "all.json", Options{Root: "train"},
			[]string{`1.jpg jpg=P label.json={"annotations":[],"id":7}`}},
		"numbers in a table's names": {map[string]string{"t.csv": "path\na_0.5.png\nb.final.png\n", "a_0.5.png": "P", "b.final.png": "Q"}, "t.csv", Options{}, []string{"a_0.5.png png=P", "b.final.png png=Q"}},
		"a word that all have":       {map[string]string{"t.csv": "path\na.seg.png\nb.seg.png\n", "a.seg.png": "P", "b.seg.png": "Q"}, "t.csv", Options{}, []string{"a.seg.png seg.png=P", "b.seg.png seg.png=Q"}},
		"a folder, some ignored": {map[string]string{"b.png": "P", "b.json": `{"light":"low","glove":true}`}, "", Options{Ignore: []string{"light"}},
			[]string{`b json={"light":"low","glove":true} png=P glove:true`}},
		"a link within the folder": {map[string]string{"real/x.png": "P", "x.png": "-> real/x.png"}, "", Options{}, []string{"real/x png=P", "x png=P"}},
		"CSV": {map[string]string{"labels.csv": "path,light,distance,glove,class,note\nimg/1.png,low,0.25,true,007,\nimg/2.png,dim,9,,cat,x\n", "img/1.png": "P", "img/2.png": "Q"},
			"labels.csv", Options{Ignore: []string{"note"}},
			[]string{`img/1.png png=P label.json={"class":"007"} distance:0.25 glove:true light:low`, `img/2.png png=Q label.json={"class":"cat"} distance:9`}},
		"NDJSON": {map[string]string{"rows.jsonl": `{"file":"1.png","light":null,"colour":3.0,"glove":true,"n":3,"box":[1,2]}` + "\n\n" + `{"file":"./2.png"}`, "1.png": "P", "2.png": "Q"},
			"rows.jsonl", Options{}, []string{`1.png png=P label.json={"box":[1,2],"n":3} colour:3 glove:true`, "2.png png=Q"}},
		"as Hugging Face has it": {map[string]string{"d/metadata.csv": "file_name,light\na.png,high\n", "d/a.png": "P", "d/other.png": "O"}, "d", Options{},
			[]string{"a.png png=P light:high"}},
		"another root, named columns": {map[string]string{"t.csv": "where,who,light\nx/1.png,7,low\n", "data/x/1.png": "P"}, "t.csv",
			Options{Root: "data", Path: "where", ID: "who"}, []string{"7 png=P light:low"}},
		"no id": {map[string]string{"t.jsonl": `{"instruction":"Add.","output":"17"}` + "\n\n" + `{"instruction":"Stop.","light":"low"}`}, "t.jsonl", Options{},
			[]string{`row-1 label.json={"instruction":"Add.","output":"17"}`, `row-2 label.json={"instruction":"Stop."} light:low`}},
		"a list called path": {map[string]string{"t.jsonl": `{"path":["cd","ls"]}`}, "t.jsonl", Options{}, []string{`row-1 label.json={"path":["cd","ls"]}`}},
		"no id in CSV":       {map[string]string{"t.csv": "text,light\nhello,low\n"}, "t.csv", Options{}, []string{`row-1 label.json={"text":"hello"} light:low`}},
		"no file":            {map[string]string{"t.csv": "id,light,text\na,low,hello\n"}, "t.csv", Options{ID: "id"}, []string{`a label.json={"text":"hello"} light:low`}},
	} {
		t.Run(name, func(t *testing.T) {
			lines, _, err := surveyed(t, x.layout, x.from, x.options)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(lines, x.want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(x.want, "\n"))
			}
		})
	}
}

// Paths outside the folder, non-regular files and invalid values are reported by name before anything is sent.
func TestImportHostile(t *testing.T) {
	one := func(path string) string { return "path,light\n" + path + ",low\n" }
	for name, x := range map[string]struct {
		layout  map[string]string
		from    string
		options Options
		want    []string
	}{
		"2 GiB":                   {map[string]string{"in/x.bin": "sparse"}, "in", Options{}, []string{`"x.bin" has 2.00 GiB; a sample has at most 64.0 MiB`}},
		"a path with ..":          {map[string]string{"in/t.csv": one("../x.png"), "x.png": "P"}, "in/t.csv", Options{}, []string{"line 2, column path", "is outside", "--root"}},
		"an absolute path":        {map[string]string{"in/t.csv": one("/etc/hostname")}, "in/t.csv", Options{}, []string{"is outside"}},
		"a missing file":          {map[string]string{"t.csv": one("1.png")}, "t.csv", Options{}, []string{`t.csv, line 2: there is no file "1.png"`}},
		"a folder as a file":      {map[string]string{"t.csv": one("d.x"), "d.x/": ""}, "t.csv", Options{}, []string{`"d.x" is not a regular file`}},
		"no extension":            {map[string]string{"t.csv": one("LICENSE"), "LICENSE": "L"}, "t.csv", Options{}, []string{`"LICENSE" has no extension`}},
		"twice":                   {map[string]string{"t.csv": "path\n1.png\n./1.png\n", "1.png": "P"}, "t.csv", Options{}, []string{`line 3: duplicate example "1.png"`, "--id"}},
		"names of broken UTF-8":   {map[string]string{"in/\xff.png": "P"}, "in", Options{}, []string{`"\xff" is not a valid example ID`}},
		"a contradiction":         {map[string]string{"t.csv": "path,glove,colour\n1.png,false,red\n", "1.png": "P"}, "t.csv", Options{}, []string{"line 2, column colour: it is absent where glove=false"}},
		"a row of broken JSON":    {map[string]string{"t.jsonl": `{"path":"1.png"}` + "\n[2]\n", "1.png": "P"}, "t.jsonl", Options{}, []string{"t.jsonl, line 2: it is not a JSON object"}},
		"two annotation files":    {map[string]string{"a.json": `{"images":[],"annotations":[]}`, "b.json": `{"images":[],"annotations":[]}`, "x.png": "P"}, "", Options{}, []string{"a.json and b.json are both COCO", "import one of them: hone import"}},
		"two files, one member":   {map[string]string{"x.png": "P", "x.PNG": "P"}, "", Options{}, []string{`two members are called "png"`}},
		"nothing in it":           {map[string]string{"in/": ""}, "in", Options{}, []string{"it contains no examples"}},
		"no column of files":      {map[string]string{"t.csv": "light\nlow\n"}, "t.csv", Options{}, []string{"--path or --id"}},
		"files in another column": {map[string]string{"t.csv": "scan\na.dcm\n", "a.dcm": "P"}, "t.csv", Options{}, []string{"--path or --id"}},
		"files in another root":   {map[string]string{"t.csv": "photo\na.JPG\n"}, "t.csv", Options{}, []string{"--path or --id"}},
		"a column that is not":    {map[string]string{"t.csv": "light\nlow\n"}, "t.csv", Options{Path: "pth"}, []string{`has no column "pth"`, "it has light"}},
		"not there":               {map[string]string{}, "none", Options{}, []string{"no such file"}},
	} {
		t.Run(name, func(t *testing.T) {
			lines, _, err := surveyed(t, x.layout, x.from, x.options)
			if err == nil {
				t.Fatalf("it was taken: %q", lines)
			}
			for _, want := range x.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q\nlacks %q", err, want)
				}
			}
		})
	}
}

// At most so many mistakes are listed, and the others counted.
func TestImportManyMistakes(t *testing.T) {
	_, _, err := surveyed(t, map[string]string{"t.csv": "path\n" + strings.Repeat("x.png\n", 50)}, "t.csv", Options{})
	if err == nil || strings.Count(err.Error(), "there is no file") > maxErrors || !strings.Contains(err.Error(), "and 79 more") {
		t.Error(err) // 50 are missing, and 49 are there twice
	}
}

func TestImportTallies(t *testing.T) {
	_, i, err := surveyed(t, map[string]string{"t.csv": "path,light,distance\n1.x,low,1\n2.x,dim,-1\n3.x,dim,far\n4.x,,2\n",
		"1.x": "", "2.x": "", "3.x": "", "4.x": ""}, "t.csv", Options{})
	if err != nil {
		t.Fatal(err)
	}

	got, err := json.Marshal(i.factors)
	want := `[{"name":"light","known":1,"known_rate":0.25,"unlisted":{"dim":2}},{"name":"glove","known":0,"known_rate":0},` +
		`{"name":"colour","known":0,"known_rate":0},{"name":"distance","known":2,"known_rate":0.5,"unlisted":{"below 0 (kept without a bin)":1,"far":1}}]`
	if err != nil || string(got) != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// If a file changes between the two passes over it, the result is an error, not a sample.
func TestImportGrows(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "x.bin")
	if err := os.WriteFile(path, []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}

	space, err := spec.ParseSpace([]byte(importSpace))
	if err != nil {
		t.Fatal(err)
	}
	source, err := Open(t.Context(), dir, &space, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()

	if err := os.Truncate(path, sample.MaxSampleBytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := source.read("x.bin"); err == nil || !strings.Contains(err.Error(), "at most") {
		t.Error(err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if _, err := source.read("x.bin"); err == nil || errors.Is(err, fs.ErrExist) {
		t.Error(err)
	}
}
