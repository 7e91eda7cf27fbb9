package labels

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"hone/api"
	"hone/api/queuename"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// A version of a dataset of answers is an imported version with a sample for each labelled example (C40). An example's
// files are copied once, with its label, into a new pack, so they outlive the example's own version. Later versions
// share the sample, until the label changes.

// publishAttempts bounds how often a publication starts again because labels or datasets have changed meanwhile.
const publishAttempts = 8

func (c *routes) publishAnswers(ctx context.Context, in *route.Named) (api.Answers, error) {
	var latest state.DatasetVersion
	var hasQueue, wasDeleted bool
	c.View(ctx, func(s *state.State) {
		latest, _ = s.Dataset(in.Name, 0)
		hasQueue = s.QueueSpace(in.Name) != ""
		wasDeleted = s.DeletionOf(in.Name, 0) != nil
	})

	switch {
	case latest.Import != nil && latest.Import.AnswersOf != "":
		return api.Answers{}, invalid.Errorf("name", "%s is a dataset of answers itself", in.Name).
			WithRemedy("name %s", latest.Import.AnswersOf)
	case hasQueue:
		return Publish(ctx, c.Server, in.Name)
	case latest.Import == nil && !wasDeleted:
		return api.Answers{}, loop.NotFound("name", "there is no imported dataset %q", in.Name)
	}
	return api.Answers{}, nil
}

// Publish brings both datasets of answers of a dataset's queue up to date, and names their versions. It is idempotent.
func Publish(ctx context.Context, s *route.Server, dataset string) (out api.Answers, err error) {
	out.Chosen, err = publishWithRetries(ctx, publication{Server: s, dataset: dataset, domain: sample.Train})
	if err != nil {
		return out, err
	}
	out.Random, err = publishWithRetries(ctx, publication{Server: s, dataset: dataset, domain: sample.Evaluation})
	return out, err
}

// KeepAwaited copies the examples of a version that are out for labelling, so that they outlive it. It is idempotent.
func KeepAwaited(ctx context.Context, s *route.Server, version state.DatasetName) error {
	_, err := publishWithRetries(ctx,
		publication{Server: s, dataset: version.Name, domain: sample.Train, awaitedOf: version.Version})
	return err
}

func publishWithRetries(ctx context.Context, p publication) (string, error) {
	for range publishAttempts {
		attempt := p
		name, err := attempt.run(ctx)
		if !errors.Is(err, replica.ErrStale) {
			return name, err
		}
	}
	return "", fmt.Errorf("the answers for %s keep changing: %w", p.dataset, loop.ErrUnavailable)
}

// publication is one attempt to publish a version of a dataset of answers.
type publication struct {
	*route.Server
	// dataset is the one whose examples were labelled. domain is Train for the chosen ones, and otherwise Evaluation.
	dataset string
	domain  sample.Domain
	// awaitedOf, if set, selects the awaited examples of that version of dataset instead of the answers.
	awaitedOf int

	// These fields are read from one state. Every deletion closes the epoch, so the state rejects a version that was
	// built from samples which have been deleted since.
	epoch      uint64
	answers    state.Answers
	previous   state.DatasetVersion
	lastNumber int
	originals  map[int]state.DatasetVersion // the versions of dataset, by number
	copies     []state.DatasetVersion       // those of the answers, and then those of the awaited examples

	// space describes the scenarios of all samples that were read, and origin is that of their versions.
	space  *loop.Space
	origin evidence.Origin
}

// storedSample is a sample of an imported version, with the address of its bytes.
type storedSample struct {
	loop.ImportedSample
	name    loop.Name
	address loop.Address
	// isAnswered is set for a sample of a dataset of answers, which has a label among its files.
	isAnswered bool
}

// run returns NAME@VERSION, or "" if there are no answers.
func (p *publication) run(ctx context.Context) (string, error) {
	isPublished := false
	p.View(ctx, func(s *state.State) {
		p.epoch = s.Epoch()
		p.answers = s.Answers(p.dataset, p.domain == sample.Evaluation)
		if p.awaitedOf != 0 {
			p.answers = s.Awaited(p.dataset, p.awaitedOf)
		}
		p.previous, _ = s.Dataset(p.answers.Name, 0)
		p.lastNumber = s.LastVersion(p.answers.Name)
		isPublished = s.ArePublished(&p.answers)
		p.copies = slices.Concat(s.DatasetVersions(p.answers.Name), s.DatasetVersions(queuename.Awaited(p.dataset)))

		p.originals = map[int]state.DatasetVersion{}
		for _, v := range s.DatasetVersions(p.dataset) {
			p.originals[v.Version] = v
		}
	})
	if len(p.answers.Examples) == 0 {
		return "", nil
	}
	if isPublished {
		return humanize.Versioned(p.answers.Name, p.previous.Version), nil
	}

	rows, err := p.buildRows(ctx)
	if p.Node.Epoch() != p.epoch { // a deletion may have removed what was being read
		return "", replica.ErrStale
	}
	if err != nil || len(rows) == 0 {
		return "", err
	}

	command := state.Import{
		Name:           p.answers.Name,
		ExpectedLatest: p.lastNumber,
		Space:          p.answers.Space,
		Domain:         p.domain,
		Origin:         p.origin,
		Content:        p.answers.Content(),
		AnswersOf:      p.dataset,
		AwaitedOf:      p.awaitedOf,
	}
	version, err := p.Coordinator.Publisher().ImportPacked(ctx, command, p.epoch, p.space, rows)
	return humanize.Versioned(p.answers.Name, version), err
}

// buildRows returns the rows of the new version, and stores the samples whose label is new. The rows that it shares
// with the previous version come first.
func (p *publication) buildRows(ctx context.Context) ([]loop.SampleRow, error) {
	sources, err := p.findSources(ctx)
	if err != nil {
		return nil, err
	}

	var shared, added []loop.SampleRow
	pack := route.PackWriter{Store: p.Assets, Epoch: p.epoch}
	for _, example := range p.answers.Examples {
		source, exists := sources[example.Name]
		if !exists { // it was erased while its request was being stored
			continue
		}

		// The previous version has the labels that were current when it was published.
		isUnchanged := source.isAnswered && example.Label.ChangedAt() < p.previous.At
		if isUnchanged && !p.previous.IsWithdrawn(source.name) {
			shared = append(shared, loop.SampleRow{Name: source.name, Digest: source.Digest, Address: source.address})
			continue
		}

		added = append(added, loop.SampleRow{
			Campaign: p.answers.Name,
			Name:     loop.Name{Domain: p.domain, Round: p.lastNumber + 1, Index: uint64(len(added))},
			Scenario: source.Scenario,
			Values:   source.Values,
			Weight:   1,
			Digest:   source.Digest,
			Content:  source.Content,
			Address:  source.address,
			Example:  example.Name,
			Origin:   p.origin,
		})
		if isUnchanged {
			continue
		}

		members, err := p.readWithAnswer(ctx, source.address, &example.Label)
		if err == nil {
			// Readers separate samples by their keys, which must therefore differ across packs too.
			key := loop.Name{Domain: p.domain, Round: 1, Index: uint64(example.Position)}.Key()
			err = pack.Add(ctx, added, key, members)
		}
		if err != nil {
			return nil, fmt.Errorf("copy the example %q: %w", example.Name, err)
		}
	}
	if err := pack.Flush(ctx, added); err != nil {
		return nil, err
	}

	slices.SortFunc(shared, func(a, b loop.SampleRow) int {
		return cmp.Or(cmp.Compare(a.Name.Round, b.Name.Round), cmp.Compare(a.Name.Index, b.Name.Index))
	})
	return append(shared, added...), nil
}

func (p *publication) readWithAnswer(ctx context.Context, a loop.Address, label *state.Label) ([]loop.Member, error) {
	entries, err := route.ReadEntries(ctx, p.Objects, a)
	if err != nil {
		return nil, err
	}
	_, members, _, err := sample.ReadSample(entries, sample.MaxSampleBytes)
	if err != nil || p.awaitedOf != 0 { // an awaited example has no answer yet
		return members, err
	}
	return withAnswer(members, label)
}

// findSources returns a sample for each labelled example, by its queued name: that of the previous version of the
// answers, or else the original, or else a copy that was kept while the label was awaited, or before it was withdrawn.
func (p *publication) findSources(ctx context.Context) (map[string]storedSample, error) {
	sources := map[string]storedSample{}
	if p.previous.Import != nil && p.previous.Import.AnswersOf == p.dataset && p.awaitedOf == 0 {
		var err error
		sources, err = p.readVersion(ctx, &p.previous)
		if err != nil {
			return nil, err
		}
	}

	missing := map[int][]queuename.Example{} // by version
	late := map[string]bool{}
	for _, answered := range p.answers.Examples {
		example, _ := queuename.Parse(answered.Name)
		_, hasSource := sources[answered.Name]
		_, hasOriginal := p.originals[example.Version]
		if !hasSource && hasOriginal {
			missing[example.Version] = append(missing[example.Version], example)
		} else if !hasSource {
			late[answered.Name] = true
		}
	}

	for number, examples := range missing {
		version := p.originals[number]
		originals, err := p.readVersion(ctx, &version)
		if err != nil {
			return nil, err
		}
		for _, example := range examples {
			if original, exists := originals[example.Name]; exists {
				sources[example.String()] = original
			}
		}
	}
	return sources, p.findCopies(ctx, late, sources)
}

// findCopies adds the kept copies of some examples to sources, and removes their names from the set.
func (p *publication) findCopies(ctx context.Context, names map[string]bool, sources map[string]storedSample) error {
	for _, version := range slices.Backward(p.copies) {
		if len(names) == 0 || version.Import == nil || version.Import.AnswersOf != p.dataset {
			continue
		}
		kept, err := p.readVersion(ctx, &version)
		if err != nil {
			return err
		}
		for name, sample := range kept {
			if names[name] {
				sample.isAnswered = false // its label is not the current one
				sources[name] = sample
				delete(names, name)
			}
		}
	}
	return nil
}

// readVersion returns the samples of an imported version by their examples' names.
func (p *publication) readVersion(ctx context.Context, v *state.DatasetVersion) (map[string]storedSample, error) {
	current, samples, err := route.ImportedSamples(ctx, p.Server, v)
	if err != nil {
		return nil, err
	}
	if p.space != nil && p.space.Version != current.Version {
		return nil, replica.ErrStale
	}
	p.space = current
	if p.origin != evidence.Synthetic { // the answers are real only if all their versions are
		p.origin = v.Import.Origin
	}

	var addresses []loop.Address
	for address, err := range p.Objects.Addresses(ctx, v.Addresses.Key) {
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	if uint64(len(addresses)) != v.Samples {
		return nil, fmt.Errorf("%s has %d rows of %d", v.Addresses.Key, len(addresses), v.Samples)
	}

	addressOf := make(map[loop.Name]loop.Address, len(addresses))
	for row, name := range v.Names() {
		addressOf[name] = addresses[row]
	}

	byName := map[string]storedSample{}
	p.View(ctx, func(s *state.State) {
		for _, sample := range samples {
			name := route.NameIn(v, &sample)
			address := addressOf[name]
			address.Key = s.Forwarded(address.Key)
			byName[sample.Example] = storedSample{sample, name, address, queuename.IsAnswers(v.Name) && v.Import.AnswersOf != ""}
		}
	})
	return byName, nil
}
