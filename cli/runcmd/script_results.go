package runcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hone/api"
	"hone/cli/export"
	"hone/cli/outcomes"
	"hone/cli/tablefile"
	"hone/cli/tableinput"
	"hone/internal/lists"
	"hone/internal/placeholder"
)

// embeddingsFile is the file in {results} from which Hone computes the scores.
const embeddingsFile = "embeddings.npz"

// scriptResults is what a call of the user's training command has left in the folder {results}. In that command, the
// placeholder {data} is the folder of exported samples to train on, and {results} the folder to write tables to.
type scriptResults struct {
	*run
	resultsDir              string         // {results}
	dataFolder              *export.Folder // {data}
	modelLine, modelVersion string
	// examples counts the distinct examples that were posted: see countExamples.
	examples int64
}

// rowsFile has the table that is being posted.
func (s *scriptResults) rowsFile() string { return filepath.Join(stateDir, s.modelLine+".ndjson") }

// post posts the outcomes and scores of a model that was trained on a dataset version, and seals the model.
func (s *scriptResults) post(ctx context.Context, dataset string) error {
	// tables maps the name of each evaluation set to a pattern that matches the file of its outcomes.
	tables := s.Script.Outcomes
	if len(tables) == 0 {
		tables = map[string]string{"held-out": "outcomes.*"}
	}
	for _, set := range lists.SortedKeys(tables) {
		paths := s.find(tables[set])
		if len(paths) != 1 {
			return fmt.Errorf("the training command left %d files that match %s in %s: name the table of its results "+
				"in hone.yaml, as in outcomes: {held-out: predictions.csv}", len(paths), tables[set], s.resultsDir)
		}
		if err := s.postTable(ctx, paths[0], set); err != nil {
			return err
		}
	}

	// A command may leave embeddings instead of scores. The scores are then computed from them.
	if embeddings := s.find(embeddingsFile); embeddings != nil && s.find("scores.*") == nil {
		command := "python3 -m hone._embeddings " + placeholder.Quote(embeddings[0])
		if err := runCommand(ctx, "scoring "+embeddingsFile, command, s.jobEnvironment(), s.stderr); err != nil {
			return err
		}
	}

	// Scores rate training samples, and steer the campaign.
	for _, path := range s.find("scores.*") {
		if err := s.postTable(ctx, path, asScores); err != nil {
			return err
		}
	}

	if _, err := s.client.NoteTraining(ctx, s.modelLine, s.modelVersion, dataset); err != nil {
		return err
	}

	// Sealing declares the model's outcomes complete. Given the number of distinct examples, the server keeps only the
	// last row of each. That drops the rows of an interrupted run. A table with 100 named examples, and an unnamed row
	// for each of 3 epochs, counts as 101: only the last epoch's row stays.
	model, err := s.client.SealModel(ctx, s.modelLine, s.modelVersion, s.examples)
	s.printWarning(model.Warning)
	return err
}

// find returns the files in the folder that match a pattern.
func (s *scriptResults) find(pattern string) (paths []string) {
	names, _ := fs.Glob(os.DirFS(s.resultsDir), pattern) // a malformed pattern matches nothing
	for _, name := range names {
		paths = append(paths, filepath.Join(s.resultsDir, name))
	}
	return paths
}

// asScores takes the place of the evaluation set for a table of sample scores, which belongs to none.
const asScores = ""

// postTable posts a table as the outcomes on an evaluation set, or asScores.
func (s *scriptResults) postTable(ctx context.Context, path, set string) error {
	// Convert the table to NDJSON in rowsFile.
	var read tablefile.ReadOptions
	for _, column := range lists.SortedKeys(s.Script.Rename) {
		read.Rename = append(read.Rename, column+"="+s.Script.Rename[column])
	}
	table, err := tableinput.OpenRows(ctx, path, nil, "", &s.parsedSpace, read) // nil and "" are for standard input
	if err != nil {
		return err
	}
	defer table.Close()

	names := tablefile.OutcomeNames{
		Space:           &s.parsedSpace,
		Metrics:         s.parsedSpace.Metrics(),
		IgnoreUnmatched: true,
		Scored:          set == asScores,
	}
	defer os.Remove(s.rowsFile())
	fields, err := table.WriteOutcomes(ctx, s.rowsFile(), names)
	if err != nil {
		return fmt.Errorf(
			"%w\nIn place of a flag, use the key rename in hone.yaml, as in rename: {pred: prediction, file: sample}", err)
	}

	converted := outcomes.OutcomeTable{Name: path, Rows: table.Rows, Position: table.Position}
	send, prepare := converted.Post, s.countExamples
	if names.Scored {
		send, prepare = converted.PostScores, s.replaceFileNames
	}

	lines, err := os.ReadFile(s.rowsFile())
	if err != nil {
		return err
	}
	if err := prepare(json.NewDecoder(bytes.NewReader(lines)), table); err != nil {
		return fmt.Errorf("%s, %w", path, err)
	}
	tableinput.PrintFieldNotes(s.stderr, table, fields)

	converted.NDJSON, err = os.Open(s.rowsFile())
	if err != nil {
		return err
	}
	defer converted.NDJSON.Close()

	options := api.OutcomesOptions{
		Space:       s.baseCampaign.Space,
		Model:       s.modelLine + "@" + s.modelVersion,
		EvalSet:     set,
		ContentType: api.NDJSON,
	}

	posted, err := send(ctx, s.client, options, func(int64) {})
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	s.printWarning(posted.Warning)
	return nil
}

// countExamples adds a table's outcomes to s.examples. Rows that name no example hold metrics of the whole set, perhaps
// one row for each epoch, and count once. Any other repetition is an error, because its rows may be of different
// examples.
func (s *scriptResults) countExamples(rows *json.Decoder, table *tablefile.TableFile) error {
	type key struct{ Example, Object, Sample string }
	seen := map[key]bool{}
	for number := range table.Rows {
		var row key
		if err := rows.Decode(&row); err != nil {
			return err
		}
		if seen[row] && row != (key{}) {
			return fmt.Errorf("%s: the example %q is repeated: give each its own name, such as its whole path",
				table.Position(number+1), row.Example)
		}
		seen[row] = true
	}

	s.examples += int64(len(seen))
	return nil
}

// replaceFileNames rewrites the rows of a table of scores, which name files of {data}, to have the samples' digests.
func (s *scriptResults) replaceFileNames(rows *json.Decoder, table *tablefile.TableFile) error {
	var rewritten bytes.Buffer
	for number := range table.Rows {
		var row map[string]any
		if err := rows.Decode(&row); err != nil {
			return err
		}

		name := fmt.Sprint(row["sample"])
		digest, ok := s.dataFolder.Digest(name)
		if !ok {
			return fmt.Errorf("%s: the sample %q is no file of {data}", table.Position(number+1), name)
		}
		row["sample"] = digest
		_ = json.NewEncoder(&rewritten).Encode(row) // the row was decoded from JSON
	}

	return os.WriteFile(s.rowsFile(), rewritten.Bytes(), 0o600)
}

func (r *run) printWarning(warning string) {
	if warning != "" {
		r.notef("Warning: %s", warning)
	}
}
