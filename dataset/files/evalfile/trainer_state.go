package evalfile

import (
	"archive/zip"
	"io"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/lists"
)

// This file finds the evaluation of the model that Hugging Face's Trainer keeps, in its trainer_state.json.

// readLog reads the cells of a log. document is the file's JSON document, or nil.
func (r *reading) readLog(cells summary.Table, document any) (*summary.Summary, error) {
	state, _ := document.(map[string]any)
	checkpoint, _ := state["best_model_checkpoint"].(string)
	step := checkpoint[strings.LastIndex(checkpoint, "-")+1:]
	stepColumn := slices.Index(cells[0], "step")
	isOfBest := func(row []string) bool { return row[stepColumn] == step }
	hasBest := step != "" && stepColumn >= 0 && slices.ContainsFunc(cells[1:], isOfBest)
	if !hasBest || keepsLastModel(filepath.Dir(r.source)) {
		return r.reader.ReadLog(cells)
	}

	// The rows after the training's summary are evaluations of the kept model.
	end := len(cells)
	if column := slices.Index(cells[0], "train_runtime"); column >= 0 {
		for i, row := range cells[1:] {
			if row[column] != "" {
				end = i + 1
			}
		}
	}
	best := lists.Filter(cells[1:end], isOfBest)
	kept, err := r.reader.ReadLog(slices.Concat(cells[:1], best, cells[end:]))
	if kept != nil {
		kept.Kind = "a log, whose best checkpoint counts unless an evaluation follows the training"
	}
	return kept, err
}

// doesNotLoadBest matches load_best_model_at_end=False in a pickle: the key, its place in the memo, and the value.
var doesNotLoadBest = regexp.MustCompile(`(?s)load_best_model_at_end(q.|r....)\x{89}`)

// keepsLastModel reports whether the arguments in a trainer's folder say that it only tracks the best checkpoint.
func keepsLastModel(dir string) bool {
	archive, err := zip.OpenReader(filepath.Join(dir, "training_args.bin"))
	if err != nil {
		return false
	}
	defer archive.Close()

	member, found := lists.First(archive.File, func(f *zip.File) bool { return path.Base(f.Name) == "data.pkl" })
	if !found {
		return false
	}
	content, err := member.Open()
	if err != nil {
		return false
	}
	defer content.Close()

	pickle, _ := io.ReadAll(io.LimitReader(content, maxYAMLBytes))        // a damaged one says nothing
	characters := lists.Map(pickle, func(b byte) rune { return rune(b) }) // a pattern matches no single bytes
	return doesNotLoadBest.MatchString(string(characters))
}
