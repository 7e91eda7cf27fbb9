package trainer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"hone/api"
	"hone/cli/runcmd/project"
	"hone/cli/tableinput"
	"hone/dataio/export"
	"hone/dataio/outcomes"
	"hone/dataio/tablefile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/program/placeholder"
)

// embeddingsFile is the file in {results} from which Hone computes the scores.
const embeddingsFile = "embeddings.npz"

// scriptResults is what a call of the user's training command has left in the folder {results}. In that command, the
// placeholder {data} is the folder of exported samples to train on, and {results} the folder to write tables to.
type scriptResults struct {
	*Runner
	resultsDir              string         // {results}
	dataFolder              *export.Folder // {data}
	modelLine, modelVersion string
	// examples counts the distinct examples that were posted: see checkExamples.
	examples int64
}

// rowsFile has the table that is being posted.
func (s *scriptResults) rowsFile() string {
	return filepath.Join(project.StateDir, s.modelLine+".ndjson")
}

// post posts the outcomes and scores of a model that was trained on a dataset version, and seals the model.
func (s *scriptResults) post(ctx context.Context, dataset string) error {
	// tables maps the name of each evaluation set to a pattern that matches the file of its outcomes.
	tables := s.Script.Outcomes
	if len(tables) == 0 {
		tables = map[string]string{"held-out": "outcomes.*"}
	}
	for _, set := range lists.SortedKeys(tables) {
		paths := lastCheckpoint(s.find(tables[set]))
		if len(paths) != 1 {
			return fmt.Errorf("the training command left %d files that match %s in %s: name the table of its results "+
				"in hone.yaml, as in outcomes: {held-out: predictions.csv}%s", len(paths), tables[set], s.resultsDir,
				humanize.Optional(". The tables there are %s", humanize.List(lists.Head(s.listTables(), 12))))
		}
		if err := s.postTable(ctx, paths[0], set); err != nil {
			return err
		}
	}

	// A command may leave embeddings instead of scores. The scores are then computed from them.
	if embeddings := s.find(embeddingsFile); embeddings != nil && s.find("scores.*") == nil {
		command := "python3 -m hone._embeddings " + placeholder.Quote(embeddings[0])
		if err := runCommand(ctx, "scoring "+embeddingsFile, command, s.jobEnvironment(), s.Stderr); err != nil {
			return err
		}
	}

	// Scores rate training samples, and steer the campaign.
	for _, path := range s.find("scores.*") {
		if err := s.postTable(ctx, path, asScores); err != nil {
			return err
		}
	}

	if _, err := s.Client.NoteTraining(ctx, s.modelLine, s.modelVersion, dataset); err != nil {
		return err
	}

	// Sealing declares the model's outcomes complete. Given the number of distinct examples, the server keeps only the
	// last row of each. That drops the rows of an interrupted run. A table with 100 named examples, and an unnamed row
	// for each of 3 epochs, counts as 101: only the last epoch's row stays.
	model, err := s.Client.SealModel(ctx, s.modelLine, s.modelVersion, s.examples)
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

// listTables returns the files in and below the folder that may be tables, relative to it.
func (s *scriptResults) listTables() (names []string) {
	extensions := strings.Fields(".csv .tsv .json .jsonl .ndjson .parquet .xlsx")
	_ = fs.WalkDir(os.DirFS(s.resultsDir), ".", func(name string, _ fs.DirEntry, _ error) error { // it serves only a hint
		if slices.Contains(extensions, filepath.Ext(name)) {
			names = append(names, name)
		}
		return nil
	})
	return names
}

// asScores takes the place of the evaluation set for a table of sample scores, which belongs to none.
const asScores = ""

// openTable opens a table, with the columns that the key rename gives it. keep has words that are not missing values.
func (s *scriptResults) openTable(ctx context.Context, path string, keep []string) (*tablefile.TableFile, error) {
	read := tablefile.ReadOptions{Keep: keep, Rename: project.Assignments(s.Script.Rename), RenameReplaces: true}
	table, err := tableinput.OpenRows(ctx, path, nil, "", &s.Space, read) // nil and "" are for standard input
	if err != nil {
		return nil, errors.New(withoutFlags(err.Error()))
	}
	return table, nil
}

// flagClause matches a part of a table reader's message that recommends a flag of another command.
var flagClause = regexp.MustCompile(`(;|\.) [^;.]*\B--[a-z][^;]*`)

func withoutFlags(message string) string { return flagClause.ReplaceAllString(message, "") }

func columnsOf(table *tablefile.TableFile) string {
	names := lists.Map(table.Columns, func(c tablefile.FileColumn) string { return c.Name })
	return humanize.Printable(humanize.List(lists.Head(names, 40)))
}

// convertRows writes a table of examples or scores to rowsFile.
func (s *scriptResults) convertRows(ctx context.Context, table *tablefile.TableFile, isScores bool) error {
	fields, err := table.WriteOutcomes(ctx, s.rowsFile(), tablefile.OutcomeNames{
		Space:           &s.Space,
		Metrics:         s.Space.Metrics(),
		IgnoreUnmatched: true,
		KeepClasses:     true,
		Scored:          isScores,
	})
	if problem, ok := invalid.As(err); ok {
		remedy := "rename: {file: example, pred: prediction, target: label}; " + logRemedy
		if isScores {
			remedy = "rename: {file: sample, weight: score}"
		}
		return fmt.Errorf("%s: %s. Its columns are %s. Give them Hone's names in hone.yaml, as in %s",
			table.Name, problem.Problem, columnsOf(table), remedy)
	}
	if err != nil {
		return err
	}

	for _, note := range table.NotesOf(fields) {
		s.notef("%s", withoutFlags(note))
	}
	if isScores {
		return s.rewriteRows(table, s.replaceFileName)
	}
	return s.checkExamples(table)
}

// postTable posts a table as the outcomes on an evaluation set, or asScores.
func (s *scriptResults) postTable(ctx context.Context, path, set string) error {
	table, err := s.openTable(ctx, path, nil)
	if err != nil {
		return err
	}
	defer table.Close()
	defer os.Remove(s.rowsFile())

	converted := outcomes.OutcomeTable{Name: path, Rows: table.Rows, Position: table.Position}
	send := s.Client.PostScores
	metric := ""
	if set != asScores {
		send = s.Client.PostOutcomes
		metric, err = s.loggedMetric(table)
	}

	switch {
	case err != nil:
	case metric != "":
		converted.Rows = 1
		converted.Position = func(int64) string { return "the last evaluation" }
		s.examples++
		err = s.writeLastEvaluation(ctx, path, metric)
	default:
		err = s.convertRows(ctx, table, set == asScores)
	}
	if err != nil {
		return err
	}

	converted.NDJSON, err = os.Open(s.rowsFile())
	if err != nil {
		return err
	}
	defer converted.NDJSON.Close()

	options := api.OutcomesOptions{
		Space:       s.BaseCampaign.Space,
		Model:       s.modelLine + "@" + s.modelVersion,
		EvalSet:     set,
		ContentType: api.NDJSON,
	}
	if task := space.VerdictTask(&s.Space); task != nil {
		options.Task = task.Name
	}

	posted, err := converted.Post(ctx, send, options, func(int64) {})
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	s.printWarning(posted.Warning)
	return nil
}

// row is a line of rowsFile.
type row = map[string]any

// rewriteRows lets edit change each row of rowsFile, which has those of a table.
func (s *scriptResults) rewriteRows(table *tablefile.TableFile, edit func(row) error) error {
	lines, err := os.ReadFile(s.rowsFile())
	if err != nil {
		return err
	}
	rows := json.NewDecoder(bytes.NewReader(lines))
	rows.UseNumber()

	var rewritten bytes.Buffer
	for number := range table.Rows {
		var r row
		err := rows.Decode(&r)
		if err == nil {
			err = edit(r)
		}
		if err != nil {
			return fmt.Errorf("%s, %s: %w", table.Name, table.Position(number+1), err)
		}
		_ = json.NewEncoder(&rewritten).Encode(r) // the row was decoded from JSON
	}
	return os.WriteFile(s.rowsFile(), rewritten.Bytes(), 0o600)
}

// checkExamples adds a table's outcomes to s.examples. Rows that name no example hold metrics of the whole set, perhaps
// one row for each epoch, and count once. Any other repetition is an error, because its rows may be of different
// examples.
func (s *scriptResults) checkExamples(table *tablefile.TableFile) error {
	type key struct{ example, object, sample any }
	seen := map[key]bool{}
	defer func() { s.examples += int64(len(seen)) }()

	return s.rewriteRows(table, func(r row) error {
		// Beside correct, these are optional. A text that is no class, such as a model's whole answer, is left out.
		for _, column := range []string{"label", "prediction"} {
			text, _ := r[column].(string)
			if r["correct"] != nil && (len(text) > loop.MaxOutcomeName || strings.ContainsFunc(text, unicode.IsControl)) {
				delete(r, column)
			}
		}

		example := key{r["example"], r["object"], r["sample"]}
		if seen[example] && example != (key{}) {
			return fmt.Errorf("the example %q is repeated: give each its own name, such as its whole path", r["example"])
		}
		seen[example] = true
		return nil
	})
}

// replaceFileName changes a row of scores, which names a file of {data}, to have the sample's digest.
func (s *scriptResults) replaceFileName(r row) error {
	name := fmt.Sprint(r["sample"])
	digest, ok := s.dataFolder.Digest(name)
	if !ok {
		return fmt.Errorf("the sample %q is no file of {data}", name)
	}
	r["sample"] = digest
	return nil
}
