package gate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/dataset/media/annotation"
	"hone/dataset/media/mediafile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// A reference is a dataset that a gate's parameter names, such as the real images that calibrate the gate. This file
// reads references from a server, and pins each to a fixed version, so that a gate's verdicts do not change when the
// dataset grows.

// ServerReferences implements [References] over the HTTP API. It holds one batch of rows and one sample at a time.
type ServerReferences struct{ Client *api.Client }

// Samples streams a dataset version. Retiring the version or withdrawing samples does not change the result (I8);
// erased samples are skipped (C35).
func (s ServerReferences) Samples(
	ctx context.Context, r loop.Reference, space *loop.Space, keep func(loop.Digest) bool,
) iter.Seq2[*Sample, error] {
	return func(yield func(*Sample, error) bool) {
		if err := s.stream(ctx, r, space, keep, yield); err != nil && !errors.Is(err, errStopped) {
			yield(nil, fmt.Errorf("read %s: %w", r, err))
		}
	}
}

var errStopped = errors.New("the caller stopped iterating")

// stream reads the rows of a dataset version, which have no files, and fetches the files of the kept rows in batches.
// It returns errStopped if yield returns false.
func (s ServerReferences) stream(
	ctx context.Context,
	r loop.Reference,
	space *loop.Space,
	keep func(loop.Digest) bool,
	yield func(*Sample, error) bool,
) error {
	ctx, cancel := context.WithCancel(ctx) // closes the rows' connection on an early return
	defer cancel()

	header, rows, err := s.Client.Rows(ctx, r.Dataset, r.Version, 0)
	if err != nil {
		return err
	}
	if header.Manifest != r.Manifest {
		return fmt.Errorf("its manifest is %s, but %s is pinned", header.Manifest, r.Manifest)
	}

	decode, err := s.scenarioDecoder(ctx, &header, space)
	if err != nil {
		return err
	}

	// batch holds the samples that still lack their files, and positions their row numbers. flush fetches and yields
	// them, and drops each from the batch, so that only one sample's files are in memory.
	var batch []*Sample
	var positions []int64
	flush := func() error {
		digests := lists.Map(batch, func(s *Sample) loop.Digest { return s.Digest })
		i := 0
		for fetched, err := range s.Client.DatasetRows(ctx, r.String(), positions, digests) {
			if err != nil {
				return err
			}
			sample := batch[i]
			sample.Members = fetched.Members
			batch[i] = nil
			i++
			if !yield(sample, nil) {
				return errStopped
			}
		}

		batch = batch[:0]
		positions = positions[:0]
		return nil
	}

	position := int64(-1) // the row's number, counting skipped rows too
	for row, err := range rows {
		if err != nil {
			return err
		}

		position++
		if row.Erased || !keep(row.Digest) {
			continue
		}

		name, _ := row.SampleName()
		batch = append(batch, &Sample{Space: space, Name: name, Scenario: decode(row.Scenario), Digest: row.Digest})
		positions = append(positions, position)

		if len(batch) == api.MaxWanted {
			if err := flush(); err != nil {
				return err
			}
		}
	}

	return flush()
}

// scenarioDecoder returns a function that converts a row's scenario, which has values by factor name, to the numeric
// codes of space. The rows may use an older or newer version of the space, so it follows renamed factors and levels in
// both directions.
func (s ServerReferences) scenarioDecoder(
	ctx context.Context, header *api.RowsHeader, space *loop.Space,
) (func(map[string]any) loop.Scenario, error) {
	rowSpace := space
	if name, version, _ := SplitDataset(header.Space); name != space.Name || version != space.Version {
		definition, err := s.Client.ShowSpace(ctx, name, version)
		if err != nil {
			return nil, err
		}
		parsed, err := spec.ParseSpace([]byte(definition.Document))
		if err != nil {
			return nil, fmt.Errorf("space %s: %w", header.Space, err)
		}
		rowSpace = &parsed
	}
	return decoderBetween(rowSpace, space), nil
}

// decoderBetween returns a function that codes in space the scenarios that are described in rowSpace.
func decoderBetween(rowSpace, space *loop.Space) func(map[string]any) loop.Scenario {
	// For each factor of space, columns has its name in the rows, or "" if they lack it, and levels maps the rows'
	// level names to those of space.
	columns := make([]string, len(space.Factors))
	levels := make([]map[string]string, len(space.Factors))
	translation := loopspace.NewTranslation(rowSpace, space)
	for old, factor := range rowSpace.Factors {
		f := translation.Factor(old)
		if f < 0 {
			continue
		}

		columns[f] = factor.Name
		levels[f] = map[string]string{}
		for i, level := range factor.Levels {
			if l := translation.Level(old, i); l >= 0 {
				levels[f][level.Name] = space.Factors[f].Levels[l].Name
			}
		}
	}

	return func(described map[string]any) loop.Scenario {
		scenario := loop.Scenario{Codes: make([]loop.Code, len(columns)), Fractions: make([]uint32, len(columns))}
		for f, column := range columns {
			value, present := described[column]
			if name, ok := value.(string); ok {
				value = cmp.Or(levels[f][name], name)
			}
			scenario.Codes[f], scenario.Fractions[f], _ = api.ReadLevel(&space.Factors[f], value)

			// A row omits a conditional factor that does not apply to it.
			if column != "" && !present {
				scenario.Codes[f] = loopspace.Absent
			}
		}
		return scenario
	}
}

// SplitDataset parses NAME or NAME@VERSION. The version is 0 if it is omitted.
func SplitDataset(text string) (name string, version int, err error) {
	name, number, versioned := strings.Cut(text, "@")
	if versioned {
		version, err = strconv.Atoi(number)
	}
	badVersion := versioned && (err != nil || version < 1)
	if badVersion || !sample.ValidName(name) {
		return "", 0, invalid.Errorf("", "%.80q is not a dataset", text).WithRemedy("write NAME or NAME@VERSION")
	}
	return name, version, nil
}

// Pin validates the parameters of the named gates, and returns their setups with every dataset parameter pinned to a
// version. resolve finds the version, or the latest for 0. Gates that the stage lacks are passed through. Errors in
// the parameters are *loop.Error with a field of the campaign document.
//
// A parameter of the gate likeness stays unpinned if its setup already has a reference with the version 0.
func (s *Stage) Pin(ctx context.Context, space *loop.Space, names []string, setups loop.GateSetups,
	resolve func(dataset string, version int) (loop.Reference, error),
) (loop.GateSetups, error) {
	pinned := maps.Clone(setups)
	for i, name := range names {
		if s.gates[name] == nil {
			continue
		}

		c := &configuredGate{gate: s.gates[name], setup: loop.GateSetup{Parameters: setups[name].Parameters}}
		isFollowed := func(parameter string) bool {
			r, given := setups[name].References[parameter]
			return name == loop.LikenessGate && given && !isPinned(r)
		}

		err := c.validate(space)
		if err == nil && len(c.setup.Parameters) > 0 {
			err = s.pin(ctx, space, c, resolve, isFollowed)
			pinned[name] = c.setup
		}

		if fieldErr, ok := invalid.As(err); ok {
			return nil, gateFieldError(i, name, fieldErr)
		} else if err != nil {
			return nil, fmt.Errorf("gate %s: %w", name, err)
		}
	}

	return pinned, nil
}

// isPinned reports whether a reference names samples. One that a campaign follows names only a dataset.
func isPinned(r loop.Reference) bool { return r.Version > 0 || r.Samples > 0 }

// pin resolves each dataset parameter of a gate to a version, checks that the gate can use that version, and records
// it in c.setup, both as a reference and as the parameter's value NAME@VERSION. Of a followed parameter, it records
// only the dataset.
func (s *Stage) pin(
	ctx context.Context,
	space *loop.Space,
	c *configuredGate,
	resolve func(string, int) (loop.Reference, error),
	isFollowed func(parameter string) bool,
) (err error) {
	var values map[string]any
	if err := json.Unmarshal(c.setup.Parameters, &values); err != nil {
		return err
	}

	for _, p := range c.gate.(Configurable).Parameters() {
		text, given := values[p.Name].(string)
		if p.Type != loop.ParameterDataset || !given {
			continue
		}

		// The first of these steps that fails is reported as an error of the parameter.
		var r loop.Reference
		name, version, err := SplitDataset(text)
		if err == nil {
			r, err = resolve(name, version)
		}

		showsScores := c.plan.Fit != nil && !c.plan.Private // only a calibrated gate has Fit
		if err == nil && r.Protected && showsScores {
			err = invalid.Errorf("",
				"%s is protected, and this gate's scores and thresholds, which are visible in SQL, would describe its records", r).
				WithRemedy("name a dataset that is not protected")
		}

		if err == nil {
			err = s.probe(ctx, space, c, p.Name, r)
		}

		if err != nil {
			return invalid.At(p.Name, err)
		}

		if isFollowed(p.Name) {
			r = loop.Reference{Dataset: r.Dataset, Protected: r.Protected}
		}
		if c.setup.References == nil {
			c.setup.References = map[string]loop.Reference{}
		}
		values[p.Name] = r.String()
		c.setup.References[p.Name] = r
	}

	if c.plan.CheckReferences != nil {
		if err := c.plan.CheckReferences(c.setup.References); err != nil {
			return err
		}
	}
	c.setup.Parameters, err = loop.CanonicalParameters(values)
	return err
}

// probeSamples bounds the samples that probe reads.
const probeSamples = 2000

// probe reads a reference until it has seen every file that the gate needs, and a level of every factor of its strata.
// That is usually the first sample.
func (s *Stage) probe(
	ctx context.Context, space *loop.Space, c *configuredGate, parameter string, r loop.Reference,
) error {
	if s.references == nil {
		return errors.New("this stage cannot read datasets")
	}

	// Start with everything that the gate needs, and remove what each sample provides.
	var missingMembers, lastMembers []string
	if needs, ok := c.gate.(interface{ Members() []string }); ok {
		missingMembers = slices.Clone(needs.Members())
	}

	// Only the dataset on which a gate is calibrated needs the factors of its strata.
	var missingFactors []int
	if c.plan.Fit != nil && parameter == c.plan.CalibrateOn {
		missingFactors = slices.Clone(c.strata)
	}

	count := 0
	for sample, err := range s.references.Samples(ctx, r, space, func(loop.Digest) bool { return true }) {
		if err != nil {
			return err
		}

		_, hasImage := annotation.MainImage(sample.Members)
		hasImage = hasImage || (comparesImages(c.gate) && mediafile.Shown(sample.Members) != nil)
		missingMembers = slices.DeleteFunc(missingMembers, func(ext string) bool {
			_, ok := sample.Member(ext)
			return ok || (ext == anyImage && hasImage)
		})
		missingFactors = slices.DeleteFunc(missingFactors, func(f int) bool {
			return sample.Scenario.Codes[f] != loopspace.Unknown
		})
		lastMembers = lists.Map(sample.Members, func(m loop.Member) string { return m.Ext })
		count++
		if len(missingMembers)+len(missingFactors) == 0 || count == probeSamples {
			break
		}
	}

	noSample := "no sample of " + r.String()
	if count == probeSamples {
		noSample = fmt.Sprintf("none of the first %d samples of %s", count, r)
	}

	switch {
	case count == 0:
		return &loop.Error{Problem: r.String() + " has no samples", Remedy: "name another dataset"}
	case len(missingMembers) > 0:
		return invalid.Errorf("", "%s has %s, which the gate reads; the last has %s",
			noSample, missingMembers[0], humanize.List(lastMembers)).
			WithRemedy("import the dataset again with --as MEMBER=%s",
				strings.Replace(missingMembers[0], anyImage, imageMember, 1))
	case len(missingFactors) > 0:
		return invalid.Errorf("", "%s has a value for factor %q, by which the gate is calibrated",
			noSample, space.Factors[missingFactors[0]].Name).
			WithRemedy("import the dataset with that column, or set by to other factors; by: [] gives one stratum")
	}
	return nil
}

// reviewPage is the largest page of a review queue.
const reviewPage = 512

// reviewedSamples implements reviewedSource through the server's API.
func (s ServerReferences) reviewedSamples(
	ctx context.Context, campaign string, space *loop.Space, wanted []loop.Digest,
) iter.Seq2[*Sample, error] {
	return func(yield func(*Sample, error) bool) {
		if err := s.streamReviewed(ctx, campaign, space, wanted, yield); err != nil {
			yield(nil, fmt.Errorf("read the reviewed samples: %w", err))
		}
	}
}

// streamReviewed lists the campaign's reviewed samples, and then fetches and yields the wanted ones.
func (s ServerReferences) streamReviewed(
	ctx context.Context, campaign string, space *loop.Space, wanted []loop.Digest, yield func(*Sample, error) bool,
) error {
	items := map[loop.Digest]*api.ReviewItem{}
	filter := api.ReviewFilter{Status: api.ReviewReviewed, Limit: reviewPage}
	for {
		page, err := s.Client.ReviewQueue(ctx, campaign, filter)
		if err != nil {
			return err
		}
		for i := range page.Items {
			if item := &page.Items[i]; !item.Withdrawn {
				items[item.Digest] = item
			}
		}
		if page.Next == "" {
			break
		}
		filter.After = page.Next
	}

	decode := decoderBetween(space, space)
	emit := func(item *api.ReviewItem, members []loop.Member) bool {
		name, err := loop.ParseKey(item.Sample)
		return yield(&Sample{
			Space:    space,
			Name:     name,
			Scenario: decode(item.Scenario),
			Members:  members,
			Digest:   item.Digest,
		}, err)
	}

	// Only committed samples can be read in batches. A campaign keeps few rejected ones.
	var committed []loop.Digest
	for _, digest := range lists.Filter(wanted, func(d loop.Digest) bool { return items[d] != nil }) {
		if items[digest].RejectedBy == "" {
			committed = append(committed, digest)
			continue
		}
		members, err := s.Client.ReviewFiles(ctx, campaign, items[digest])
		if err != nil || !emit(items[digest], members) {
			return err
		}
	}
	for sample, err := range s.Client.Samples(ctx, committed) {
		if err != nil || !emit(items[sample.Digest], sample.Members) {
			return err
		}
	}
	return nil
}
