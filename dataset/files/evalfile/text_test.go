package evalfile

import (
	"archive/zip"
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestTheGroupOfTheHarnessIsTheWholeSet(t *testing.T) {
	const saved = `{"results": {
		"qa": {"alias": "qa", "acc,none": 0.8, "acc_stderr,none": 0.1},
		"qa_small": {"alias": " - small", "acc,none": 0.9},
		"qa_bolt": {"alias": "qa_bolt", "acc,none": 0.9},
		"qa_hex_nut": {"alias": "qa_hex_nut", "acc,none": 0.5}},
		"group_subtasks": {"qa": ["qa_small", "qa_hex_nut"], "qa_small": ["qa_bolt"]}}`
	const table = `| Tasks |Version|Filter|n-shot|Metric|   |Value |   |Stderr|
|---|---|---|---|---|---|---|---|---|
|qa           |1|none| |acc     |↑|0.8|±|0.1|
| - qa_small  |1|none| |acc     |↑|0.9|±|0.1|
|  - qa_bolt  |1|none|0|acc     |↑|0.9|±|0.1|
|             | |none|0|acc_norm|↑|0.1|±|0.1|
| - qa_hex_nut|1|none|0|acc     |↑|0.5|±|0.1|

|Groups|Version|Filter|n-shot|Metric|   |Value |   |Stderr|
|---|---|---|---|---|---|---|---|---|
|qa           |1|none| |acc     |↑|0.8|±|0.1|
`
	const filters = `{"results": {"sums": {"alias": "sums", "acc,strict": 0.2, "acc,lax": 0.4}}}`
	const want = "all=0.8 bolt=0.9 hex_nut=0.5"

	runTrials(t, map[string]trial{
		"saved":            {file: "r.json", content: saved, metric: "acc", want: want},
		"printed":          {content: table, change: printed("{table}"), metric: "acc", want: want},
		"without a task":   {file: "r.json", content: saved, says: "add a task to the space"},
		"with two filters": {file: "r.json", content: filters, metric: "acc", says: `rename: {"acc,lax": acc}`},
		"a chosen filter":  {file: "r.json", content: filters, metric: "acc", rename: []string{"acc,strict=acc"}, want: "all=0.2"},
	})
}

func TestRowsAreSelectedAndTasksJoined(t *testing.T) {
	const log = `{"doc_id": 0, "doc": {"kind": "bolt"}, "filter": "none", "acc": 1.0}
{"doc_id": 0, "doc": {"kind": "bolt"}, "filter": "strict", "acc": 0.0}`
	var tasks []string
	dir := t.TempDir()
	for _, task := range []string{"bolt", "screw"} {
		tasks = append(tasks, filepath.Join(dir, "samples_qa_"+task+"_2026-01-01T10-00-00.5.jsonl"))
		writeFile(t, tasks[len(tasks)-1], log)
	}
	selecting := func(condition, label string, tasks ...string) func(*Options) {
		return func(o *Options) {
			o.Table.Sheet = condition
			o.Table.Rename = []string{"doc_id=example", "acc=correct", label + "=label"}
			o.TaskLogs = tasks
		}
	}

	runTrials(t, map[string]trial{
		"one filter":        {file: "a.jsonl", content: log, change: selecting("filter=none", "doc.kind"), want: "bolt 1/1"},
		"no filter":         {file: "a.jsonl", content: log, change: selecting("", "doc.kind"), says: "FILE#filter="},
		"an unknown value":  {file: "a.jsonl", content: log, change: selecting("filter=lax", "doc.kind"), says: "none, strict"},
		"an unknown column": {file: "a.jsonl", content: log, change: selecting("sieve=none", "doc.kind"), says: `no column "sieve"`},
		"two tasks":         {file: "a.jsonl", content: log, change: selecting("filter=strict", "subtask", tasks...), want: "bolt 0/1 screw 0/1"},
	})
}

func TestOnlyTheLogsOfDifferentTasksAreOneTable(t *testing.T) {
	for paths, want := range map[[2]string]bool{
		{"samples_a_2026-01-01T10-00.jsonl", "samples_b_2026-01-01T10-00.jsonl"}: true,
		{"2026-01-01T10-00+00-00_a_Xy.eval", "2026-01-01T10-01+00-00_b_Yz.eval"}: true,
		{"samples_a_2026-01-01T10-00.jsonl", "samples_a_2026-01-01T11-00.jsonl"}: false,
		{"samples_val.jsonl", "samples_test.jsonl"}:                              false,
	} {
		if AreTaskLogs(paths[:]) != want {
			t.Errorf("%v: want %v", paths, want)
		}
	}
}

func TestAnArchiveOfInspectMustBeComplete(t *testing.T) {
	archive := func(status string) string {
		var content bytes.Buffer
		writer := zip.NewWriter(&content)
		writer.RegisterCompressor(zstd.ZipMethodWinZip, zstd.ZipCompressor())
		for name, text := range map[string]string{
			"header.json":    fmt.Sprintf(`{"status": %q}`, status),
			"summaries.json": `[{"id": 1, "scores": {"match": {"value": "C"}}}, {"id": 2, "scores": {"match": {"value": "I"}}}]`,
		} {
			member, _ := writer.CreateHeader(&zip.FileHeader{Name: name, Method: zstd.ZipMethodWinZip})
			fmt.Fprint(member, text)
		}
		_ = writer.Close()
		return content.String()
	}
	rename := []string{"id=example", "scores.match.value=correct"}

	runTrials(t, map[string]trial{
		"complete":  {file: "a.eval", content: archive("success"), rename: rename, want: "unknown 1/2"},
		"cancelled": {file: "a.eval", content: archive("cancelled"), rename: rename, says: "incomplete"},
	})
}

func TestPredictionsGetTheLabelsOfATable(t *testing.T) {
	const truth = "id,text,label\n07,a,bolt\n7,b,screw\n"
	const want = "bolt 1/1 screw 0/1"
	against := func(table string, c trial) trial {
		c.format = "jsonl"
		c.truth = map[string]string{"test.csv": table}
		c.change = func(o *Options) {
			o.GroundTruth = filepath.Join(o.GroundTruth, "test.csv")
			o.Training.Classes = nil
		}
		return c
	}

	runTrials(t, map[string]trial{
		"by ID":                against(truth, trial{content: "id,prediction\n7,\n07,Bolt\n", want: want}),
		"by position":          against("part\nbolt\nscrew\n", trial{content: "id,prediction\n1,bolt\n0,bolt\n", want: want}),
		"by text":              against(truth, trial{content: "text,prediction\nb,x\na,bolt\n", rename: []string{"text=example"}, want: want}),
		"free answers":         against("id,label\na,42\nb,7\n", trial{content: "id,prediction\na,42.0\nb,no\n", want: "42 1/1 7 0/1"}),
		"a missing one":        against(truth, trial{content: "id,prediction\n07,bolt\n", want: want, warns: "1 of the 2"}),
		"of another split":     against("id,label,split\n1,bolt,test\n2,screw,test\n3,bolt,train\n", trial{content: "id,prediction\n1,bolt\n", want: want, warns: "1 of the 2"}),
		"with its own results": against(truth, trial{content: "example,correct\n07,yes\n", want: "unknown 1/2", warns: "1 of the 2"}),
		"another column":       against("id,label,answer\na,x,bolt\n", trial{content: "id,prediction\na,bolt\n", says: "{answer: label}"}),
		"an unknown ID":        against(truth, trial{content: "id,prediction\n8,bolt\n", says: `has "8" as its id`}),
		"a repeated ID":        against(truth+"7,c,bolt\n", trial{content: "id,prediction\n7,bolt\n", says: "rows 2 and 3"}),
		"numbered classes":     against(truth, trial{content: "id,prediction\n7,2\n07,0\n", says: "classes: [cat, dog]"}),
	})
}

func TestAnAnswerWithALineBreakIsComparedAndLeftOut(t *testing.T) {
	outcome := row{labelField: "bolt", predictionField: "Hm.\nA nut?"}

	dropLongAnswers(outcome)

	if got := fmt.Sprint(outcome); got != "map[correct:false label:bolt]" {
		t.Errorf("got %s", got)
	}
}
