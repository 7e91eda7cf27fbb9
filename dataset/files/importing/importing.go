package importing

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// Result summarises a completed import.
type Result struct {
	api.Imported
	Bytes   int64    `json:"bytes"`
	Factors []Factor `json:"factors"`
	// LeftOut counts the files that belong to no example; LeftFiles lists the first few.
	LeftOut   int      `json:"left_out,omitempty"`
	LeftFiles []string `json:"left_out_files,omitempty"`
	// Shared counts the examples whose content is also in the other split, by dataset. The caller fills it in.
	Shared []api.Source `json:"shared,omitempty"`
	// Notes are messages for the user about class numbering and expiry.
	Notes []string `json:"notes,omitempty"`
}

// Factor counts the examples for which a factor's value is known.
type Factor struct {
	Name  string  `json:"name"`
	Known int64   `json:"known"`
	Rate  float64 `json:"known_rate"`
	// Unlisted counts the occurrences of values that match no level and are therefore treated as unknown.
	Unlisted map[string]int64 `json:"unlisted,omitempty"`
}

// Progress holds the callbacks through which an import reports progress.
type Progress struct {
	// Read is called after each sample is read. Packing is called when all samples are uploaded and the server starts
	// to hash and pack them. Retrying is called before a retry, when the server turns out to lack some of them.
	Read     func(samples, total int64)
	Packing  func(samples int64)
	Retrying func(why error)
}

// Import creates a dataset from a source. It makes two passes, so that all examples are validated before anything is
// uploaded.
//
// The examples are uploaded in units: consecutive runs of at most sample.MaxUnit examples. The server stages each unit's
// files, and creates the dataset from all of them in one final request.
type Import struct {
	// Space is the latest version of the space whose factors the examples use.
	Space *loop.Space

	client  *api.Client
	name    string
	domain  sample.Domain
	request api.Import
	source  *Source

	latestSamples int64 // samples in the dataset's latest version; 0 if there is none

	// The results of validate.
	samples     int64
	bytes       int64 // total size of the files
	factors     []Factor
	errs        []error
	omittedErrs int // errors beyond maxErrors, which are only counted

	// The unit being assembled. first is the index of its first example, and count the number of examples in it. bundle
	// holds their members, and rows a JSON line for each.
	first  uint64
	bundle []byte
	rows   bytes.Buffer
	count  int
}

// Limits on the size of a unit and on the length of reported lists.
const (
	unitBytes   = 64 << 20 // a unit ends once its bundle has this size
	maxErrors   = 20
	maxUnlisted = 100 // distinct values in one Factor.Unlisted
	maxLeftOut  = 10
)

// Begin fetches the space and checks that the dataset name is available, so that a conflict is found before a large
// folder is read. request must be complete except for its units.
func Begin(ctx context.Context, client *api.Client, name string, request api.Import) (*Import, error) {
	i := &Import{client: client, name: name, request: request}
	var ok bool
	i.domain, ok = sample.ParseDomain(request.Split)
	if !ok {
		return nil, fmt.Errorf("there is no split %q", request.Split)
	}

	shown, err := client.ShowSpace(ctx, request.Space, 0)
	if err != nil {
		return nil, err
	}
	space, err := spec.ParseSpace([]byte(shown.Document))
	if err != nil {
		return nil, err
	}

	i.Space = &space

	// Version 0 is the latest. Only imported versions have an origin.
	existing, err := client.Dataset(ctx, name, 0)
	if err == nil && existing.Origin == "" {
		return nil, loop.Conflict("--name", "dataset %q belongs to campaign %q; choose another name",
			name, existing.Campaign)
	}
	if err != nil && !errors.Is(err, loop.ErrNotFound) {
		return nil, err
	}

	i.latestSamples = existing.Samples
	return i, nil
}

// maxAttempts limits the upload attempts. Retries are needed because a new leader does not have the data staged with
// the previous one.
const maxAttempts = 5

// Run imports the examples of a source. It is idempotent and skips data that the server already has, so an interrupted
// import is resumed by running it again.
func (i *Import) Run(ctx context.Context, source *Source, progress Progress) (*Result, error) {
	i.source = source
	if err := i.validate(ctx); err != nil {
		return nil, err
	}

	notes, err := i.exemptLabels(ctx)
	if err != nil {
		return nil, err
	}

	// If the latest version has as many samples, it may have exactly these. The first attempt then only lists the units,
	// without uploading them. If the server lacks some, the second attempt is the first upload, and so not a retry.
	listOnly := i.latestSamples == i.samples
	for attempt := 1; ; attempt++ {
		if err := i.send(ctx, listOnly, progress.Read); err != nil {
			return nil, err
		}
		if !listOnly {
			progress.Packing(i.samples)
		}

		imported, err := i.client.ImportDataset(ctx, i.name, i.request)
		if err == nil {
			if imported.Warning != "" {
				notes = append(notes, imported.Warning)
			}
			return &Result{
				Imported:  imported,
				Bytes:     i.bytes,
				Factors:   i.factors,
				LeftOut:   len(source.LeftOut),
				LeftFiles: lists.Head(source.LeftOut, maxLeftOut),
				Notes:     slices.Concat(notes, i.noteOnKeptExpiry(&imported), i.registerClasses(ctx)),
			}, nil
		}

		if !isMissingUnits(err) || attempt == maxAttempts {
			return nil, err
		}
		if !listOnly {
			progress.Retrying(err)
		}
		listOnly = false
	}
}

// isMissingUnits reports whether the server rejected an import because it lacks some of the units.
func isMissingUnits(err error) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && errors.Is(p, loop.ErrConflict) && len(p.Errors) > 0 && p.Errors[0].Location == "units"
}

func (i *Import) addError(err error) {
	if len(i.errs) == maxErrors {
		i.omittedErrs++
		return
	}
	i.errs = append(i.errs, err)
}

// validate checks every example without reading its members' contents, and counts samples, bytes and factor values.
func (i *Import) validate(ctx context.Context) error {
	i.factors = lists.Map(i.Space.Factors, func(f loop.Factor) Factor {
		return Factor{Name: f.Name, Unlisted: map[string]int64{}}
	})

	seen := map[string]bool{}
	for example, err := range i.source.examples {
		if ctx.Err() != nil {
			return ctx.Err()
		}

		// Problems with single examples are collected, so that the user sees several at once. Other errors are fatal.
		if fieldErr, ok := invalid.As(err); ok {
			i.addError(fieldErr)
			continue
		}
		if err != nil {
			return err
		}

		if !api.ValidExample(example.id) {
			i.addError(invalid.Errorf(example.location,
				"%q is not a valid example ID: use 1 to 1024 bytes of UTF-8 without control characters", example.id))
		}
		if seen[example.id] {
			i.addError(invalid.Errorf(example.location, "duplicate example %q", example.id).
				WithRemedy("specify a column of unique IDs with --id"))
		}
		seen[example.id] = true

		size := i.validateExampleFiles(example)

		scenario, unlisted := example.scenario(i.Space)
		i.tally(scenario, unlisted)
		if _, fieldErrs := api.ReadScenario(i.Space, scenario); len(fieldErrs) > 0 {
			i.addError(&loop.Error{
				Field:   example.location + ", column " + fieldErrs[0].Field,
				Problem: fieldErrs[0].Problem,
				Remedy:  fieldErrs[0].Remedy,
			})
		}

		i.samples++
		i.bytes += size
	}

	if len(i.errs) > 0 {
		if i.omittedErrs > 0 {
			i.errs = append(i.errs, fmt.Errorf("and %s more", humanize.Thousands(i.omittedErrs)))
		}
		return fmt.Errorf("nothing was imported:\n%w", errors.Join(i.errs...))
	}

	if i.samples == 0 {
		return invalid.Errorf(i.source.name, "it contains no examples")
	}
	for f := range i.factors {
		i.factors[f].Rate = float64(i.factors[f].Known) / float64(i.samples)
	}
	return nil
}

// validateExampleFiles records the problems with an example's files, and returns their total size.
func (i *Import) validateExampleFiles(example *labelledExample) (size int64) {
	var members []loop.Member
	for _, file := range example.files {
		n, err := i.source.checkedSize(file.Path)
		if err != nil {
			i.addError(&loop.Error{Field: example.location, Problem: err.Error()})
			continue
		}
		size += n
		members = append(members, loop.Member{Ext: file.Ext})
	}

	if len(members) > 0 {
		if _, err := sample.SampleDigest(members); err != nil { // validates the member names
			i.addError(&loop.Error{Field: example.location, Problem: err.Error()})
		}
	}

	if size > sample.MaxSampleBytes {
		i.addError(invalid.Errorf(example.location, "the example has %s; at most %s are allowed",
			humanize.Size(size), humanize.Size(sample.MaxSampleBytes)))
	}
	return size
}

// scenario returns the example's factor values that the space accepts, and a description of those that match no level.
// Both are by the factor's name.
//
//	value                             scenario    unlisted
//	a level, in any spelling          the level
//	a number within a bin             the number
//	a number outside the bins         the number  "above 30 (kept without a bin)"
//	none, or the word "unknown"
//	anything else                                 the value
func (x *labelledExample) scenario(space *loop.Space) (scenario map[string]any, unlisted map[string]string) {
	scenario = map[string]any{}
	unlisted = map[string]string{}
	for f := range space.Factors {
		factor := &space.Factors[f]
		value := x.factor(factor)
		if value == nil {
			continue
		}

		// ReadLevel also accepts a number within a bin, and the words "absent" and "unknown".
		code, _, isLevel := api.ReadLevel(factor, value)

		// A string that is not exactly a level may be another spelling of one.
		text, isString := value.(string)
		if isString && !isLevel && factor.Kind != loopspace.Numeric {
			if level, found := spec.LevelOf(text, spec.LevelNames(factor)); found {
				value = level
				code, _, isLevel = api.ReadLevel(factor, value)
			}
		}

		number, err := strconv.ParseFloat(fmt.Sprint(value), 64)
		switch {
		case isLevel:
			if code != loopspace.Unknown {
				scenario[factor.Name] = value
			}
		case err == nil && factor.Beyond(number) != "":
			scenario[factor.Name] = number
			unlisted[factor.Name] = factor.Beyond(number) + " (kept without a bin)"
		default:
			unlisted[factor.Name] = fmt.Sprint(value)
		}
	}

	return scenario, unlisted
}

// tally adds the results of scenario for one example to the counts of each factor.
func (i *Import) tally(scenario map[string]any, unlisted map[string]string) {
	for f := range i.factors {
		counts := &i.factors[f]
		if text, isUnlisted := unlisted[counts.Name]; isUnlisted {
			if len(counts.Unlisted) < maxUnlisted || counts.Unlisted[text] > 0 {
				counts.Unlisted[text]++
			}
		} else if scenario[counts.Name] != nil {
			counts.Known++
		}
	}
}

// send stages all examples, unit by unit. If listOnly is set, it only computes the list of units.
func (i *Import) send(ctx context.Context, listOnly bool, progress func(samples, total int64)) error {
	i.first = 0
	i.count = 0
	i.request.Units = nil
	progress(0, i.samples)

	for example, err := range i.source.examples {
		if err == nil {
			err = i.add(example)
		}
		if err == nil && (i.count == sample.MaxUnit || len(i.bundle) >= unitBytes) {
			err = i.flush(ctx, listOnly)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return err
		}
		progress(int64(i.first)+int64(i.count), i.samples)
	}

	return i.flush(ctx, listOnly)
}

// add appends an example to the current unit.
func (i *Import) add(example *labelledExample) error {
	members, err := i.source.members(example)
	if err != nil {
		return fmt.Errorf("%s: %w", example.location, err)
	}

	// Imported samples are named like generated ones, as if they all belonged to round 1.
	name := loop.Name{Domain: i.domain, Round: 1, Index: i.first + uint64(i.count)}
	before := len(i.bundle)
	var digest loop.Digest
	i.bundle, digest, err = sample.AppendSample(i.bundle, name.Key(), members)
	if err != nil {
		return fmt.Errorf("%s: %w", example.location, err)
	}

	i.count++
	scenario, _ := example.scenario(i.Space)
	return json.NewEncoder(&i.rows).Encode(api.ImportRow{
		Example:  example.id,
		Scenario: scenario,
		Digest:   digest,
		Bytes:    int64(len(i.bundle) - before),
	})
}

// flush completes the current unit, if it is not empty, and stages it unless listOnly is set.
func (i *Import) flush(ctx context.Context, listOnly bool) error {
	if i.count == 0 {
		return nil
	}

	unit := api.ImportedUnit(i.name, i.domain, i.first, i.count)
	if !listOnly {
		if err := i.stage(ctx, unit, loop.Bundle, i.bundle); err != nil {
			return err
		}
		if err := i.stage(ctx, unit, api.ImportRows, i.rows.Bytes()); err != nil {
			return err
		}
	}

	i.request.Units = append(i.request.Units, api.ImportUnit{Samples: i.count, Rows: sha256.Sum256(i.rows.Bytes())})
	i.first += uint64(i.count)
	i.count = 0
	i.bundle = i.bundle[:0]
	i.rows.Reset()
	return nil
}

// stage uploads one file of a unit, unless an earlier attempt already staged the same content.
func (i *Import) stage(ctx context.Context, unit loop.Unit, name string, content []byte) error {
	staged, err := i.client.Staged(ctx, api.ImportWorker, unit, name)
	if err == nil && staged.Digest == sha256.Sum256(content) {
		return nil
	}
	if err != nil && !errors.Is(err, loop.ErrNotFound) {
		return err
	}
	return i.client.Stage(ctx, api.ImportWorker, unit, name, bytes.NewReader(content))
}

// Silent is the progress of an import that reports none.
var Silent = Progress{Read: func(_, _ int64) {}, Packing: func(int64) {}, Retrying: func(error) {}}
