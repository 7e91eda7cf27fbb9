package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/urfave/cli/v3"
	"github.com/xuri/excelize/v2"

	"hone/api"
	"hone/cmd/cli/labelcmd"
	"hone/dataset/files/labelling"
	"hone/internal/lists"
	"hone/runner/generation/results"
	"hone/tests/long"
)

// The round trips through a real server are in python/tests/test_ask.py.

func labelRequest(classes []string, names ...string) *api.LabelRequest {
	r := &api.LabelRequest{LabelQuestion: api.LabelQuestion{Name: "r", Classes: classes}}
	for _, name := range names {
		r.Examples = append(r.Examples, api.LabelledItem{Label: api.Label{Example: name}})
	}
	return r
}

func temporaryFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// importedLabels returns a file's labels as EXAMPLE=CLASS, with nothing for "none of these", or else its error.
func importedLabels(t *testing.T, r *api.LabelRequest, file string) string {
	t.Helper()
	answers, err := labelcmd.ReadAnswers(t.Context(), &cli.Command{ErrWriter: io.Discard}, r, file)
	if err != nil {
		return err.Error()
	}
	if disputes := labelling.Select(r, answers, false /* overrule */).Disputes; disputes != nil {
		return disputes[0].Cause.Error()
	}
	return strings.Join(lists.Map(answers, func(a labelling.Answer) string { return a.Example + "=" + a.Class }), "|")
}

func inUTF16(text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		encoded = append(encoded, byte(unit), byte(unit>>8))
	}
	return string(encoded)
}

func TestTablesAsSpreadsheetsSaveThem(t *testing.T) {
	long.Medium(t)
	r := labelRequest([]string{"1", "größe", "None", "NA"}, "007", "é.png", "c", "1e3", "01", "001")
	for name, c := range map[string]struct{ text, want string }{
		"a byte order mark":  {"\ufeffexample,label\r\n'007,1\r\né.png,größe\r\n", "007=1|é.png=größe"},
		"UTF-16":             {inUTF16("example\tlabel\r\né.png\tgröße\r\n"), "é.png=größe"},
		"decomposed accents": {"example,label\ne\u0301.png,1\n", "é.png=1"},
		"blank cells":        {"example,label\n007,\nc,1\né.png, \n,\n", "c=1"},
		"no answer":          {"example,label\n007,\nc,\n", ""},
		"spaces and case":    {"Label , note, Example\n GRÖßE ,x, c \nNone of these,,007\n", "c=größe|007="},
		"converted numbers":  {"example;label\n7;1.0\n1.00E+03;1,0\n", "007=1|1e3=1"},
		"markers as classes": {"example,label\nc,None\n007,NA\n", "c=None|007=NA"},
		"a repeated row":     {"example,label\nc,1\nc,1.0\n", "c=1|c=1"},
	} {
		if got := importedLabels(t, r, temporaryFile(t, "labels.csv", c.text)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}

	for text, want := range map[string]string{
		"example,label\nc,1\n\n007,grüße\n": `line 4: request r has no class "grüße" (did you mean "größe"?)`,
		"example,label\nc,1\nd.jpeg,1\n":    `line 3: request r has no example "d.jpeg"`,
		"example,label\n1,1\n":              `line 2: request r has no example "1"`, // it may have been 01 or 001
		"example,label\nc,1\nc,NA\n":        `in line 2: keep one of them`,
		"example,class\nc,1\n":              `there is no column "label"`,
	} {
		if got := importedLabels(t, r, temporaryFile(t, "labels.csv", text)); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestWorkbookWithNumbers(t *testing.T) {
	book := excelize.NewFile()
	for i, row := range [][]any{{"example", "label"}, {7, 1.0}, {"c"}, {"d", "none of these"}} {
		book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &row)
	}

	file := filepath.Join(t.TempDir(), "labels.xlsx")
	if err := book.SaveAs(file); err != nil {
		t.Fatal(err)
	}
	if got := importedLabels(t, labelRequest([]string{"0", "1"}, "007", "c", "d"), file); got != "007=1|d=" {
		t.Errorf("got %q", got)
	}
}

func TestSheetChoosesTheAnswersOfAWorkbook(t *testing.T) {
	book := excelize.NewFile()
	book.SetCellStr("Sheet1", "A1", "Instructions")
	book.NewSheet("Answers")
	book.SetSheetRow("Answers", "A1", &[]string{"example", "label"})
	book.SetSheetRow("Answers", "A2", &[]string{"c", "nut"})
	file := filepath.Join(t.TempDir(), "labels.xlsx")
	book.SaveAs(file)

	var answers []labelling.Answer
	app := &cli.Command{Flags: labelcmd.Command().Command("import").Flags, Action: func(
		ctx context.Context, cmd *cli.Command,
	) (err error) {
		answers, err = labelcmd.ReadAnswers(ctx, cmd, labelRequest(nil, "c"), file)
		return err
	}}

	if err := app.Run(t.Context(), []string{"hone", "--sheet", "Answers"}); err != nil || len(answers) != 1 {
		t.Errorf("got %v, %v", answers, err)
	}
}

func TestExportedNamesStayTextAndComeBack(t *testing.T) {
	quoted := []string{"=1+1", "@x", "-x", "+x", "'=1+1", " x", "7", "007", "1e5", "1-2", "3:15 PM", "MARCH1", "true"}
	plain := []string{"0001.png", "a,b", `a"b`, "a;=1+1", "猫", "NA"}
	names := append(quoted, plain...)
	file := filepath.Join(t.TempDir(), "labels.csv")
	table := results.Table("example,label", lists.Map(names, func(name string) []string { return []string{name, ""} }))
	if err := labelcmd.WriteTable(table, file); err != nil {
		t.Fatal(err)
	}
	if labelcmd.WriteTable(table, file) == nil {
		t.Error("a table was replaced, with any answers in it")
	}

	text, _ := os.ReadFile(file)
	if n := strings.Count(string(text), "\n\"'"); n != len(quoted) {
		t.Errorf("%d names have an apostrophe, want %d:\n%s", n, len(quoted), text)
	}
	filled := temporaryFile(t, "labels.csv", strings.ReplaceAll(string(text), ",\n", ",k\n"))
	if got, want := importedLabels(t, labelRequest(nil, names...), filled), strings.Join(names, "=k|")+"=k"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnnotatorsWhoDisagree(t *testing.T) {
	const choice = `{"completed_by": %s, "ground_truth": %t, "result": [{"type": "choices", "value": {"choices": [%q]}}]}`
	first := fmt.Sprintf(choice, "1", false, "a")
	for second, want := range map[string]string{
		fmt.Sprintf(choice, "2", false, "a"):                                                    "x=a|x=a",
		fmt.Sprintf(choice, "2", true, "b"):                                                     "x=b",
		fmt.Sprintf(choice, "2", true, "cat"):                                                   `task 9: request r has no class "cat"`,
		`{"was_cancelled": true, "result": [{"type": "choices", "value": {"choices": ["b"]}}]}`: "x=a",
		`{"result": [{"type": "keypointlabels", "value": {"keypointlabels": ["a"]}}]}`:          "task 9: needs one choice",
		`{"result": [` + studioRegion("polygon", "cat", studioTriangle) + `]}`:                  `has no class "cat"`,
		fmt.Sprintf(choice, `{"email": "b@example.com"}`, false, "b"): `task 9: b@example.com's label of "x" differs ` +
			`from label-studio:1's`,
	} {
		file := temporaryFile(t, "export.json", `[{"id": 9, "data": {"example": "x"}, "annotations": [`+first+","+second+"]}]")
		got := importedLabels(t, labelRequest([]string{"a", "b"}, "x"), file)
		if isLabels := strings.HasPrefix(want, "x="); isLabels && got != want || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", second, got, want)
		}
	}
}

func TestBatchesHaveOneAuthorAndFitIntoRequests(t *testing.T) {
	large := json.RawMessage(`"` + strings.Repeat("x", 1<<20-2) + `"`)
	answers := lists.Tabulate(24_000, func(i int) labelling.Answer {
		a := labelling.Answer{Author: fmt.Sprint(i % 2), Label: api.Label{Example: fmt.Sprint(i % 2)}}
		if i < 10 {
			a.Annotation = large
		}
		return a
	})

	count := 0
	for _, batch := range labelling.Batches(answers) {
		body, _ := json.Marshal(batch)
		foreign := lists.Count(batch.Labels, func(l api.Label) bool { return l.Example != batch.Author })
		if len(body) > 4<<20 || len(batch.Labels) > 10_000 || foreign > 0 {
			t.Errorf("a batch has %d bytes and %d labels, %d of another author", len(body), len(batch.Labels), foreign)
		}
		count += len(batch.Labels)
	}
	if count != len(answers) {
		t.Errorf("the batches have %d of %d labels", count, len(answers))
	}
}

func TestFinishedLabelsAreListedOnceAndStayText(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.LabelRequest{Space: "s", Examples: []api.LabelledItem{
			{Label: api.Label{Example: "a.png", Class: "=cat", StartedFrom: "m@1"}, Author: "lead", StatedAuthor: "web", At: "2026"},
			{Label: api.Label{Example: "b.png", None: true}, At: "2026-01-01T00:00:00Z"},
			{Label: api.Label{Example: "open.png"}},
		}})
	}))
	defer server.Close()
	request := api.LabelRequest{Space: "s", LabelQuestion: api.LabelQuestion{Name: "r"}}

	table, err := results.Labels(t.Context(), api.New(server.URL), []api.LabelRequest{request, request})

	want := "\ufeffexample,label,author,annotation,stated_author,started_from\n" +
		`"a.png","'=cat","lead",,"web","m@1"` + "\n" + `"b.png","none of these",,,,` + "\n"
	if string(table) != want || err != nil {
		t.Errorf("got %s, %v", table, err)
	}
}
