package folder

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"hone/internal/lists"
)

// searchOf returns a folder with some texts, and further empty files.
func searchOf(texts map[string]string, others ...string) *Search {
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	for _, name := range others {
		files[name] = &fstest.MapFile{}
	}
	return &Search{Files: files, Paths: lists.SortedKeys(files)}
}

func TestAListGivesEachFileItsText(t *testing.T) {
	for name, c := range map[string]struct{ file, content, want string }{
		"tabs":                       {"l.txt", "0.png\t a, b\r\n1.png\t\"c\"\r\n", ` a, b|"c"`},
		"ICDAR's quotes":             {"l.txt", `0.png, "a, \"b\""` + "\n" + `1.png, "007"`, `a, "b"|007`},
		"aligned columns":            {"l.txt", "0.png    a  b\n1.png c,d", "a  b|c,d"},
		"labels that are separators": {"l.txt", "0.png ;\n1.png ;-)", ";|;-)"},
		"mixed separators":           {"l.txt", "0.png\ta b\n1.png   c", "a b|c"},
		"LJSpeech's bars":            {"l.csv", "0|\"a,\" b\n1|\"c", `"a," b|"c`},
		"a CSV writer's tabs":        {"l.tsv", "0.png\t\"a \"\"b\"\"\"\n1.png\tc", `a "b"|c`},
		"a line break":               {"l.csv", "0.png,\"a\nb\"\n1.png,c", "a\nb|c"},
		"a title and an index":       {"l.csv", "Words\n;label;text;file\n1;x;é;0.png\n0;y;b;1.png", "é|b"},
		"Windows paths":              {"l.txt", "C:\\my data\\0.png a\nC:\\my data\\1.png b", "a|b"},
		"JSON lines":                 {"l.jsonl", `{"file_name": "0.png", "x": "a\tb"}` + "\n" + `{"x": 1.50, "file_name": "1.png"}`, "a\tb|1.50"},
	} {
		list, err := searchOf(map[string]string{c.file: c.content}, "0.png", "1.png").ReadLists([]string{c.file}, "text")
		if err != nil || strings.Join(lists.SortedValues(list.Labels), "|") != c.want || list.LeftOut != nil {
			t.Errorf("%s: got %+v, %v; want %q", name, list, err, c.want)
		}
	}
}

func TestAListThatCouldBeMisreadIsRefused(t *testing.T) {
	for content, want := range map[string]string{
		"0.png,a,b":                   `may be "a" or "b"`,
		"file,label,class\n0.png,a,b": `"label" or in "class"`,
		"file,label\n0.png,a, b":      "quote a label",
		"0.png,\"a\n1.png,b":          "does not close",
		"0.png,a\n0.png,b":            "two labels",
	} {
		_, err := searchOf(map[string]string{"l.csv": content}, "0.png", "1.png").ReadLists([]string{"l.csv"}, "class")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestEachSplitHasItsOwnList(t *testing.T) {
	files := map[string]string{"train/l.txt": "1.png deleted\n0.png a", "test/l.txt": "0 b"}

	list, err := searchOf(files, "train/0.png", "test/0.png", "test/1.png").ReadLists(lists.SortedKeys(files), "text")

	if err != nil || fmt.Sprint(list.Labels) != "map[test/0.png:b train/0.png:a]" || len(list.LeftOut) != 1 {
		t.Errorf("got %+v, %v", list, err)
	}
}

func FuzzLabelFiles(f *testing.F) {
	f.Add("file,label,x1,y1,x2,y2\n0.png,\"a\",1,2,3,4")
	f.Add(labelMeFile(labelMeNut))
	f.Add(cvatFile(`<mask label="a" rle="1, 3" left="0" top="0" width="2" height="2"/>`))
	f.Add(metadataLine(`{"bbox": [[2, 4, 4, 2]], "categories": [1]}`))
	f.Fuzz(func(_ *testing.T, content string) {
		for _, file := range []string{"0.csv", "0.txt", "0.json", "0.xml", "metadata.jsonl", "metadata.csv"} {
			s := searchOf(map[string]string{file: content}, "0.png")
			s.ReadLists([]string{file}, "text")
			ReadOutput(s, nil)
		}
	})
}
