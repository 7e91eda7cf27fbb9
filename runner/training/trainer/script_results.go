package trainer

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/dataset/files/evalfile"
	"hone/dataset/files/export"
	"hone/dataset/files/outcomes"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/dataset/files/tracker"
	"hone/gpuworker/program/child"
	"hone/gpuworker/program/placeholder"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
	"hone/runner/project"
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
	// isReplaced is set if {data} is not the campaign's dataset. Results on its samples then steer no round.
	isReplaced bool
	// setVersion, unless it is 0, is added to the names of the sets that have the project's own real data.
	setVersion int
	// measuredSet, if set, is the evaluation set whose results come from the command predict instead.
	measuredSet string
	// copiedSets are the evaluation sets that have examples in {data}.
	copiedSets []string
	// examples counts the distinct examples and totals that were posted.
	examples int64
	// origins maps each [evalfile.Results].Origin to the set that was read from it.
	origins map[string]string
}

// rowsFile has the table that is being posted.
func (s *scriptResults) rowsFile() string {
	return filepath.Join(project.StateDir, s.modelLine+".ndjson")
}

// post posts the outcomes and scores of a model that was trained on a dataset version and on any further
// ones, and seals the model.
func (s *scriptResults) post(ctx context.Context, dataset string, further ...string) error {
	defer activity.Begin("Reading the training's results")()

	defer os.Remove(s.rowsFile())
	s.origins = map[string]string{}
	sets := s.Script.Sets()
	for _, set := range lists.SortedKeys(sets) {
		if set == s.measuredSet {
			continue
		}
		source, err := s.followNote(set, sets[set])
		if err != nil {
			return err
		}
		if err := s.postSet(ctx, set, source, dataset); err != nil {
			return err
		}
	}

	// A command may leave embeddings instead of scores. The scores are then computed from them.
	if embeddings := s.find(embeddingsFile); embeddings != nil && s.find("scores.*") == nil && !s.isReplaced {
		command := "python3 -m hone._embeddings " + placeholder.Quote(embeddings[0])
		if err := runCommand(ctx, "scoring "+embeddingsFile, command, s.jobEnvironment(), s.Stderr); err != nil {
			return err
		}
	}

	// Scores rate training samples, and steer the campaign.
	for _, path := range s.find("scores.*") {
		if err := s.postScores(ctx, path); err != nil {
			return err
		}
	}

	training := api.Training{Datasets: append([]string{dataset}, further...), Overlapping: s.copiedSets}
	if _, err := s.Client.DescribeTraining(ctx, s.modelLine, s.modelVersion, training); err != nil {
		return err
	}

	// Sealing declares the model's outcomes complete. Given the number of distinct examples, the server keeps only the
	// last row of each. That drops the rows of an interrupted run.
	model, err := s.Client.SealModel(ctx, s.modelLine, s.modelVersion, s.examples)
	s.printWarning(model.Warning)
	return err
}

// find returns the files in the folder that match a pattern. Wildcards do not match Hone's own files.
func (s *scriptResults) find(pattern string) (paths []string) {
	names, _ := fs.Glob(os.DirFS(s.resultsDir), pattern) // a malformed pattern matches nothing
	for _, name := range names {
		isHones := name == outputFile || name == finishedFile || strings.HasPrefix(name, markerPrefix)
		if (!isHones && !isCallbackState(name)) || name == pattern {
			paths = append(paths, filepath.Join(s.resultsDir, name))
		}
	}
	return paths
}

// listTables returns the files in and below the folder that may be tables, relative to it.
func (s *scriptResults) listTables() (names []string) {
	extensions := strings.Fields(".csv .tsv .json .jsonl .ndjson .parquet .xlsx .npy .eval .wandb .db")
	_ = fs.WalkDir(os.DirFS(s.resultsDir), ".", func(name string, _ fs.DirEntry, _ error) error { // it serves only a hint
		if slices.Contains(extensions, filepath.Ext(name)) || strings.Contains(name, "tfevents") {
			names = append(names, name)
		}
		return nil
	})
	return names
}

// checkpointDir matches the folder in which the Hugging Face Trainer saves its log with each checkpoint.
var checkpointDir = regexp.MustCompile(`/checkpoint-(\d+)/[^/]+$`)

// lastCheckpoint returns the file of the latest checkpoint, if all paths are those of checkpoints.
func lastCheckpoint(paths []string) []string {
	byStep := map[int]string{}
	for _, path := range paths {
		if match := checkpointDir.FindStringSubmatch(path); match != nil {
			step, _ := strconv.Atoi(match[1]) // only digits match
			byStep[step] = path
		}
	}
	if len(paths) == 0 || len(byStep) != len(paths) {
		return paths
	}
	return []string{byStep[slices.Max(lists.SortedKeys(byStep))]}
}

// prepareSet returns the file with the outcomes on an evaluation set, and how to read it. source is a pattern for that
// file, or for the printed output.
func (s *scriptResults) prepareSet(ctx context.Context, set, source string) (string, evalfile.Options, error) {
	options := s.readOptions()
	options.GroundTruth = s.Script.GroundTruthOf(set)
	options.SetName = set
	options.EvalSet = s.Reading(set).EvalSet
	options.IsImported = s.isDataset(ctx, set)
	_, isStated := s.Script.GroundTruth[set]
	options.Training.IsTruthAssumed = !isStated && s.Script.OwnGroundTruth(set) == ""
	if options.Training.IsTruthAssumed && s.NamedTests != nil {
		options.Training.NamedTests = s.NamedTests(set)
	}
	if options.GroundTruth == s.Script.Validation {
		options.Training.ConvertedTruth = s.dataFolder.ConvertedCOCO(options.EvalSet)
		options.Training.TruthCopy = filepath.Join(s.dataFolder.Dir, "val")
	}

	if summary.IsPattern(source) {
		options.Pattern = source
		return filepath.Join(s.resultsDir, outputFile), options, nil
	}
	path, err := s.findFile(source, &options)
	return path, options, err
}

// examplesOfOtherSets returns the names of the examples in each set but one. It skips a set that cannot be read, whose
// own reading reports that.
func (s *scriptResults) examplesOfOtherSets(ctx context.Context, set string) (bySet [][]string) {
	for other, source := range s.Script.Sets() {
		path, options, err := s.prepareSet(ctx, other, source)
		if other == set || err != nil {
			continue
		}
		options.Output += ".other"
		options.Training.KeepsOmissions = true
		results, err := evalfile.Read(ctx, path, options)
		_ = os.Remove(options.Output) // the open file stays readable
		if err != nil {
			continue
		}

		var names []string
		for row, err := range api.DecodeLines[struct{ Example string }](results.NDJSON) {
			if err == nil {
				names = append(names, row.Example)
			}
		}
		_ = results.NDJSON.Close()
		bySet = append(bySet, names)
	}
	return bySet
}

// postSet posts the outcomes on an evaluation set.
func (s *scriptResults) postSet(ctx context.Context, set, source, dataset string) error {
	path, options, err := s.prepareSet(ctx, set, source)
	if err != nil {
		return err
	}
	options.Training.OtherSets = func() [][]string { return s.examplesOfOtherSets(ctx, set) }

	results, err := evalfile.Read(ctx, path, options)
	if err != nil {
		return err
	}
	defer results.NDJSON.Close()
	if s.isReplaced && (results.Unseen > 0 || set == s.BaseCampaign.Name) {
		return nil
	}

	if err := s.checkOrigin(set, strings.TrimSpace(path+" "+options.Table.Sheet), results); err != nil {
		return err
	}
	s.examples += results.Distinct
	s.explainReading(set, strings.TrimPrefix(path, s.resultsDir+"/"), results)

	// The campaign learns from its own samples under the name of their dataset.
	if results.Unseen > 0 && (set == s.BaseCampaign.Name || !s.LearnsFrom(set)) {
		set = dataset
	}
	return s.send(ctx, s.Client.PostOutcomes, results, editionOf(set, s.setVersion, options.IsImported))
}

// editionOf returns the name under which the results on a set are posted. Only the project's own real data get the
// version, unless that is 0.
func editionOf(set string, version int, isImported bool) string {
	if version == 0 || isImported || strings.Contains(set, "@") {
		return set
	}
	return humanize.Versioned(set, version)
}

// checkOrigin notices a set whose results are those of another.
func (s *scriptResults) checkOrigin(set, file string, results *evalfile.Results) error {
	origin := strings.TrimPrefix(cmp.Or(results.Origin, file), s.resultsDir+"/")
	other, isShared := s.origins[origin]
	s.origins[origin] = set
	if !isShared {
		return nil
	}

	// Summaries name no examples, so nothing else would show that the verdict's set has steered.
	const remedy = "give each set its own entry under outcomes, or under ground_truth"
	if results.Origin != "" && s.LearnsFrom(set) != s.LearnsFrom(other) {
		return fmt.Errorf("the results of %s and %s both come from %s, but a set that steers cannot give the verdict: %s",
			other, set, origin, remedy)
	}
	if s.readings.isNew(other + " and " + set) {
		s.Warn(fmt.Sprintf("The results of %s and %s both come from %s, so one may have the other's figures: %s.",
			other, set, origin, remedy))
	}
	return nil
}

// isDataset reports whether an evaluation set is a dataset on the server.
func (t *Runner) isDataset(ctx context.Context, set string) bool {
	_, err := t.Client.Dataset(ctx, humanize.Unversioned(set), 0 /* the latest version */)
	return err == nil
}

// findFile returns the one file that matches a pattern. It sets the options for further logs, and for
// what follows a # in the pattern: a sheet, a path within a JSON document, or COLUMN=VALUE.
func (s *scriptResults) findFile(pattern string, options *evalfile.Options) (string, error) {
	pattern = strings.TrimSuffix(pattern, "/")
	if s.find(pattern) == nil {
		pattern, options.Table.Sheet, _ = strings.Cut(pattern, "#")
	}

	paths := lastCheckpoint(s.find(pattern))
	if evalfile.AreMasks(paths) {
		options.MaskFiles = paths
		options.MaskPattern = pattern
		return filepath.Join(s.resultsDir, pattern), nil
	}
	if len(paths) > 1 && evalfile.AreTaskLogs(paths) {
		options.TaskLogs = paths
	} else if len(paths) > 1 && evalfile.AreTrackerLogs(paths) {
		options.TrackerLogs = paths
	} else if len(paths) != 1 {
		return "", fmt.Errorf("the training command left %d files that match %s in %s: name the table of its results "+
			"in hone.yaml, as in outcomes: {held-out: predictions.csv}, or a line that it prints, as in "+
			`"test accuracy {top1}"%s`, len(paths), pattern, s.resultsDir,
			humanize.Optional(". The tables there are %s", humanize.List(lists.Head(s.listTables(), 12))))
	}
	return paths[0], nil
}

// postScores posts a table of sample scores.
func (s *scriptResults) postScores(ctx context.Context, path string) error {
	if s.isReplaced {
		return nil
	}

	options := s.readOptions()
	options.Columns.Scored = true
	results, err := evalfile.Read(ctx, path, options)
	if err != nil {
		return err
	}
	defer results.NDJSON.Close()

	for _, note := range results.Notes {
		fmt.Fprintln(s.Stderr, humanize.Printable(note))
	}
	return s.send(ctx, s.Client.PostScores, results, "" /* scores belong to no set */)
}

// readOptions returns what the project says about all of its results.
func (s *scriptResults) readOptions() evalfile.Options {
	return evalfile.Options{
		Output:  s.rowsFile(),
		Table:   tablefile.ReadOptions{Rename: project.Assignments(s.Script.Rename), RenameReplaces: true},
		Tracker: tracker.Reader{Command: child.Command},
		Classes: s.Script.Classes,
		Masks:   s.Masks,
		Columns: tablefile.OutcomeNames{
			Space:           &s.Space,
			Metrics:         s.ReportedMetrics(),
			IgnoreUnmatched: true,
			KeepClasses:     true,
		},
		Training: &evalfile.Training{
			Format:      s.dataFolder.Format,
			Classes:     s.dataFolder.Classes,
			ClassFactor: s.dataFolder.ClassFactor,
			Sample:      s.dataFolder.Sample,
			IsReal:      s.isNoOwnSample,
		},
	}
}

// isNoOwnSample reports whether a file of {data} is not a sample of the campaign, so that its results steer nothing.
func (s *scriptResults) isNoOwnSample(file string) bool {
	return s.dataFolder.IsReal(file) || s.dataFolder.IsFurther(file) || s.dataFolder.IsGuess(file)
}

// send posts the rows of a file.
func (s *scriptResults) send(ctx context.Context, post outcomes.Sender, results *evalfile.Results, set string) error {
	if results.OnlyReal {
		return nil
	}

	options := api.OutcomesOptions{
		Space:       s.BaseCampaign.Space,
		Model:       s.modelLine + "@" + s.modelVersion,
		EvalSet:     set,
		ContentType: api.NDJSON,
	}
	if task := space.VerdictTask(&s.Space); task != nil {
		options.Task = task.Name
	}

	posted, err := results.Post(ctx, post, options, func(int64) {})
	if err != nil {
		return fmt.Errorf("%s: %w", results.Name, err)
	}
	s.printWarning(posted.Warning)
	return nil
}
