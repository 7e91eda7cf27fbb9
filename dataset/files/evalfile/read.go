package evalfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"hone/api/spec"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/outcomes"
	"hone/dataset/files/realdata"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/dataset/files/tracker"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Options say how to read a file.
type Options struct {
	// Output is the file to which the outcomes are written, as NDJSON.
	Output string
	// Table says how to parse a table, and Columns what its columns mean. Its Sheet may be COLUMN=VALUE.
	Table   tablefile.ReadOptions
	Columns tablefile.OutcomeNames
	// TaskLogs, if set, has the file and those that form one table with it: see [AreTaskLogs].
	TaskLogs []string
	// TrackerLogs, if set, has the file and the others that match the user's pattern: see [AreTrackerLogs].
	TrackerLogs []string
	Tracker     tracker.Reader
	// MaskFiles, if set, has the images that match the user's MaskPattern: see [AreMasks].
	MaskFiles   []string
	MaskPattern string
	// Masks is what a project declares about the ground truth's masks.
	Masks realdata.Masks
	// Pattern, if set, names the figures in a printed text.
	Pattern string
	// GroundTruth is the folder, table or COCO file with the examples' labels, or "".
	GroundTruth string
	// SetName is the evaluation set that the results are for. It chooses among the rows of several sets.
	SetName string
	// EvalSet, if it is named after one of the ground truth's splits, chooses that split.
	EvalSet string
	// IsImported is set if the evaluation set is a dataset, whose examples the server knows by their own names.
	IsImported bool
	// Classes lists the classes in the order of their numbers, if the user has stated it.
	Classes []string
	// HasClassNames is set if the file has the classes' names, even where those are numbers.
	HasClassNames bool
	// SkipsUnlabelled leaves out the rows of examples that have no label yet.
	SkipsUnlabelled bool
	// Training is nil unless `hone run` has trained the model.
	Training *Training
}

// Training describes the samples that a model was trained on.
type Training struct {
	// Format is the layout of {data}, and Classes has the classes by their numbers there.
	Format  string
	Classes map[int]string
	// ClassFactor names the factor that may have the classes.
	ClassFactor string
	// Sample returns the digest and the place of the sample to which a file of {data} belongs.
	Sample func(file string) (digest loop.Digest, place loop.Place, ok bool)
	// IsReal, if set, reports whether such a file belongs to a real example instead.
	IsReal func(file string) bool
	// Original, if set, returns the file of the ground truth whose copy a table names, or else that name.
	Original func(name string) string
	// ConvertedTruth is the COCO file into which the ground truth was converted for the trainer, or "".
	ConvertedTruth string
	// IsTruthAssumed is set if the ground truth is only the project's default for the set.
	IsTruthAssumed bool
	// NamedTests are the undeclared evaluation data that the training may read for the set instead.
	NamedTests []string
	// TruthCopy is the folder in which the trainer has found the ground truth's files, or "".
	TruthCopy string
	// OtherSets, if set, returns the names of the examples in each of the training's other evaluation sets.
	OtherSets func() [][]string
	// KeepsOmissions reads only the examples that the file has.
	KeepsOmissions bool
}

// Results describe the outcomes in [Options].Output. The caller must close NDJSON.
type Results struct {
	outcomes.OutcomeTable
	summary.Remarks
	// OnlyReal is set if no row is left, because all were about the real examples in {data}.
	OnlyReal bool
	// Kind says what the file was read as. It is empty for a plain table of examples.
	Kind string
	// IsUnreadable says that the error of Read is from parsing the file as a table.
	IsUnreadable bool
	// Distinct is the number of different examples and totals, and Unseen that of the samples that are marked as unseen.
	// Both are set only with [Options].Training.
	Distinct, Unseen int64
	// Origin is equal for two files' results if they summarise the same examples. It is empty if the rows name these.
	Origin string
}

// reading is the state of a call of Read.
type reading struct {
	Options
	// source is the user's file, and path that or a selection of its rows.
	source, path string
	space        *loop.Space
	reader       *summary.Reader
	results      *Results
	// folders is the ground truth if that has class folders, and otherwise nil.
	folders *groundtruth.Set
	// truth is the ground truth if that is a table, once it has been read.
	truth *truthTable
	// isJoined is set if the rows have got their labels from the ground truth.
	isJoined bool
	// certainty says how certain it is that the results are about the ground truth.
	certainty certainty
	// unselected names the examples of the rows that a selection has left out.
	unselected []string
	// ranksNote is set if the rows are the best classes in a table of scores.
	ranksNote string
}

// Read converts the file at path. After an error, the results have only notes, which may explain it.
func Read(ctx context.Context, path string, options Options) (*Results, error) {
	r := &reading{Options: options, source: path, path: path, space: options.Columns.Space, results: new(Results)}
	r.results.Name = cmp.Or(options.Table.Name, path)
	r.reader = summary.NewReader(r.space, options.Columns.Metrics, options.Table.Rename)
	r.reader.UsesFlags = options.Training == nil
	r.reader.Set = humanize.Unversioned(options.SetName)
	defer os.Remove(r.selectionFile())
	defer os.Remove(r.ranksFile())

	err := r.read(ctx)
	if r.ranksNote != "" {
		r.results.Notef("%s", r.ranksNote)
	}
	if len(r.results.Doubts) > 0 { // a wrong guess may also be the cause of an error
		err = r.errorf("%s", humanize.Printable(strings.Join(r.results.Doubts, " ")))
	}
	if err == nil {
		r.results.NDJSON, err = os.Open(r.Output)
	}
	return r.results, err
}

func (r *reading) read(ctx context.Context) error {
	holdsOutcomes := !r.Columns.Scored && !r.Columns.Observed
	if holdsOutcomes && r.Pattern == "" {
		logs, err := r.findTrackerLogs()
		if err != nil {
			return err
		}
		if logs != nil {
			return r.readTrackerLogs(ctx, logs)
		}
		if masks := r.findMasks(); masks != nil {
			return r.wrap(r.readMasks(masks))
		}
	}

	head := readHead(r.path)
	if holdsOutcomes {
		if err := r.findClasses(head); err != nil {
			return err
		}
	}

	if r.Pattern != "" {
		return r.writeSummary(r.readPrinted())
	}
	if holdsOutcomes && r.hasDetections(head) && r.wantsDistances(head) {
		return r.wrap(r.readPointResults())
	}
	if holdsOutcomes && r.hasDetections(head) {
		return r.writeSummary(r.readDetections(head))
	}
	if holdsOutcomes && r.mayBeOfHarness(head) {
		if s, err := r.readHarness(); s != nil || err != nil {
			return r.writeSummary(s, err)
		}
	}
	if err := r.convertRanks(ctx); err != nil {
		return err
	}
	if err := r.selectRows(ctx); err != nil {
		return err
	}
	if err := r.convertScores(ctx); err != nil {
		return err
	}

	// A file that is no ordinary table may still be a summary.
	table, openErr := r.openTable(ctx, r.Table)
	if openErr == nil {
		defer table.Close()
	}
	if holdsOutcomes && openErr == nil && r.hasBoxes(table) {
		return r.writeSummary(r.readBoxTable(ctx, table))
	}
	if holdsOutcomes && openErr == nil && r.hasPoints(table) {
		return r.wrap(r.readPointTable(ctx, table))
	}

	isKeyed := openErr == nil && r.mayHaveClassesAsKeys(table, head)
	if holdsOutcomes && (openErr != nil || isKeyed || !r.hasExamples(table)) {
		s, err := r.findSummary(ctx, table, isKeyed)
		needsNames := err != nil && openErr == nil && !r.canPostRows(table) && r.hasAnswers(ctx, table)
		if s != nil || (err != nil && !needsNames) {
			return r.writeSummary(s, err)
		}
	}

	if openErr != nil {
		r.results.IsUnreadable = true
		return openErr
	}
	return r.writeExamples(ctx, table)
}

// openTable opens the file as a table.
func (r *reading) openTable(ctx context.Context, options tablefile.ReadOptions) (*tablefile.TableFile, error) {
	table, err := tablefile.OpenRows(ctx, r.path, r.space, options)
	if err != nil && r.Training != nil {
		return nil, errors.New(r.forUser(err.Error()))
	}
	return table, err
}

// flagClause matches a part of a table reader's message that recommends a flag.
var flagClause = regexp.MustCompile(`(;|\.) [^;.]*\B--[a-z][^;]*`)

// forUser removes the advice about flags from a message, if the user has a project instead.
func (r *reading) forUser(message string) string {
	if r.Training == nil {
		return message
	}
	return flagClause.ReplaceAllString(message, "")
}

// errorf returns an error about the file.
func (r *reading) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", r.results.Name, fmt.Errorf(format, args...))
}

// wrap adds the file's name to an error, which may be nil.
func (r *reading) wrap(err error) error {
	if err == nil {
		return nil
	}
	return r.errorf("%w", err)
}

func (r *reading) groundTruthRemedy() string {
	if r.Training == nil {
		return "name the labelled data with --ground-truth"
	}
	return "name this set's labelled data in hone.yaml, as in ground_truth: {held-out: real/test}"
}

// column returns the table's column that the user has chosen for one of the names, or that is spelled like one, or "".
func (r *reading) column(table *tablefile.TableFile, names ...string) string {
	for _, name := range names {
		column, _ := lists.First(table.Columns, func(c tablefile.FileColumn) bool {
			return spec.Alike(strings.TrimPrefix(c.Name, "scenario."), []string{name}) == 0
		})
		if found := cmp.Or(r.Columns.Named[name], column.Name); found != "" {
			return found
		}
	}
	return ""
}

// hasResults reports whether a table judges its rows itself, or has what the server needs for that.
func (r *reading) hasResults(table *tablefile.TableFile) bool {
	return r.column(table, append([]string{labelField, correctField, "loss", "reward"}, r.reader.Metrics...)...) != ""
}

func headerOf(table *tablefile.TableFile) []string {
	return lists.Map(table.Columns, func(c tablefile.FileColumn) string { return c.Name })
}

func columnsOf(table *tablefile.TableFile) string {
	return humanize.Printable(humanize.List(lists.Head(headerOf(table), 40)))
}
