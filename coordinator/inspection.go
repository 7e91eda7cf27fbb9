package coordinator

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/dataset/media/annotation"
	"hone/dataset/media/description"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// A tilt shifts a campaign's mixture towards the scenarios whose samples score well. With tilt_by: likeness, the score
// is how much a sample resembles real images, which no gate has stored. This file inspects a bounded number of
// committed samples before each decision, and adds their scores to the evidence. The tilt also gets a summary of the
// samples' labels, so that it does not shift their distribution.

// Bounds on the samples that one decision reads.
const (
	// Only recent samples are compared, so that the tilt stops moving once those resemble the real images.
	maxRecent    = 1500
	recentRounds = 3
	// Objects are compared in the last round, and in earlier recent ones only to reach minForObjects samples.
	minForObjects = 150
	maxForObjects = 1000
	// Labels are summarised in the earliest samples, in which the factors still vary most.
	maxSummarised = 500
)

// inspection reads the training samples of a campaign for one decision.
type inspection struct {
	c      *Coordinator
	query  *loop.EvidenceQuery
	space  *loop.Space
	gating *loop.Gating
	// firstRound is the earliest round that has not expired (C50).
	firstRound int
	// count returns the number of samples in a range of rounds.
	count func(first, last int) uint64
	// hasScoredObjects is set once the evidence has scores of objects.
	hasScoredObjects bool
	// unreached says how the real images differ from nearly all samples, once whole images have been compared.
	unreached []string
}

// inspectSamples adds the evidence that comes from the samples' bytes: their likeness to real images, and their labels.
// It is stored with the round's other evidence, so a replay reads no sample (I4).
func (c *Coordinator) inspectSamples(ctx context.Context, d *leader.Decision, e *loop.Evidence) error {
	q := &d.Query
	needsLikeness := q.TiltBy == loop.LikenessGate
	// Labels constrain a tilt, so they are needed only if there are scores to tilt by: the likeness, or stored scores.
	hasTiltScores := evidence.SignalsOf(e).HasScores()
	canRead := q.LastRound > 0 && c.options.Inspector != nil
	needsLabels := canRead && (needsLikeness || hasTiltScores)
	if !needsLikeness && !needsLabels {
		return nil
	}
	x, err := c.newInspection(q)
	if err != nil {
		return err
	}

	if needsLikeness {
		var scores []evidence.SampleScores
		if len(d.Photographs) > 0 {
			scores, err = x.followPhotographs(ctx, d)
		} else {
			scores, err = x.objectsAndViews(ctx)
		}
		if err != nil {
			return err
		}
		e.Scores = append(e.Scores, scores...)
	}
	if needsLabels && evidence.SignalsOf(e).HasScores() {
		e.Labels, err = x.labels(ctx)
	}
	return err
}

func (c *Coordinator) newInspection(q *loop.EvidenceQuery) (*inspection, error) {
	snapshot, err := c.node.Snapshot()
	if err != nil {
		return nil, err
	}

	x := &inspection{c: c, query: q}
	x.count = func(first, last int) uint64 {
		return state.Count(snapshot.Select(q.Campaign, sample.Train, first, last))
	}
	c.node.View(func(s *state.State) {
		version, _ := s.Space(q.Space, q.SpaceVersion)
		x.space = version.Space
		x.gating = s.Gating(q.Campaign)
		x.firstRound = s.LastExpiredRound(q.Campaign) + 1
	})
	if x.space == nil || c.options.Inspector == nil {
		return nil, errors.New("this server cannot compare the samples with real images")
	}
	return x, nil
}

// objectsAndViews scores the objects of recent samples, if the campaign has labelled photographs. It compares whole
// images too if the reference has other photographs, or if there are too few objects.
func (x *inspection) objectsAndViews(ctx context.Context) ([]evidence.SampleScores, error) {
	real, err := x.c.options.Inspector.Reference(ctx, x.space, x.gating)
	if err != nil {
		return nil, err
	}

	references := x.gating.Setups[loop.LikenessGate].References
	labelled, hasLabelled := references[evidence.LabelledObjects]
	if !hasLabelled {
		return x.likenessByComparison(ctx, real)
	}

	scores, err := x.objects(ctx, real)
	needsViews := scores == nil || references["reference"] != labelled
	if err != nil || !needsViews || references["reference"].Samples < neighbours.MinReal {
		return scores, err
	}
	views, err := x.likenessByComparison(ctx, real)
	return append(scores, views...), err
}

// objects scores recent samples by their objects. It returns nil if they or the photographs have too few.
func (x *inspection) objects(ctx context.Context, real *description.Reference) ([]evidence.SampleScores, error) {
	recent, err := x.chooseRecent(ctx, minForObjects, maxForObjects)
	if err != nil {
		return nil, err
	}
	values, err := x.c.options.Inspector.ScoreObjects(ctx, x.space, real, recent.set)
	if err != nil || values == nil {
		return nil, err
	}
	scenarios, err := x.scenarios(recent.names)
	if err != nil {
		return nil, err
	}

	x.hasScoredObjects = true
	scores := x.scoreTable(evidence.LabelledObjects, scenarios, values)
	scores.Unscored = 0 // samples without objects deserve no warning
	return []evidence.SampleScores{scores}, nil
}

// likenessByComparison scores the samples of the recent rounds once per way of comparing images, such as by colour.
// Each result names that way (View), and says how well it tells samples from real images (Gap).
func (x *inspection) likenessByComparison(
	ctx context.Context, real *description.Reference,
) ([]evidence.SampleScores, error) {
	// The earliest samples, which are tilted least, decide whether the real images are compared whole or in tiles.
	earliest, err := x.choose(ctx, x.firstRound, x.firstRound, neighbours.FramingImages)
	if err != nil {
		return nil, err
	}
	recent, err := x.chooseRecent(ctx, maxRecent, maxRecent)
	if err != nil {
		return nil, err
	}
	compared, err := x.c.options.Inspector.CompareWith(ctx, x.space, real, earliest.set, recent.set)
	if err != nil {
		return nil, err
	}

	// The comparisons have scores only for the usable samples.
	scored := lists.Filter(lists.Indices(len(recent.names)), func(i int) bool { return compared.Usable[i] })
	scenarios, err := x.scenarios(evidence.Gather(recent.names, scored))
	if err != nil {
		return nil, err
	}

	x.unreached = compared.Unreached
	return lists.Map(compared.Views, func(c neighbours.Comparison) evidence.SampleScores {
		scores := x.scoreTable(x.query.TiltBy, scenarios, c.Scores)
		scores.View = c.View
		scores.Gap = c.Gap
		return scores
	}), nil
}

// labels returns the properties of the labels that vary among the earliest samples.
func (x *inspection) labels(ctx context.Context) ([]evidence.SampleScores, error) {
	last := x.firstRound
	for last < x.query.LastRound && x.count(x.firstRound, last) < maxSummarised {
		last++
	}

	samples, err := x.choose(ctx, x.firstRound, last, maxSummarised)
	if err != nil {
		return nil, err
	}
	summaries, err := x.c.options.Inspector.Summaries(ctx, samples.set)
	if err != nil {
		return nil, err
	}
	scenarios, err := x.scenarios(samples.names)
	if err != nil {
		return nil, err
	}

	// A class must keep its share even if none of its objects was labelled.
	if x.hasScoredObjects {
		classes, err := x.c.options.Inspector.ObjectClasses(ctx, samples.set)
		if err != nil {
			return nil, err
		}
		for i, class := range classes {
			summaries[i].Class = cmp.Or(summaries[i].Class, class)
		}
	}

	var labels []evidence.SampleScores
	add := func(property string, value func(annotation.Summary) float64) {
		scores := x.scoreTable(property, scenarios, lists.Map(summaries, value))
		if scores.Scored > 0 && slices.Min(scores.Values) < slices.Max(scores.Values) {
			labels = append(labels, scores)
		}
	}

	// A class becomes a number by its position in the sorted list.
	classes := lists.Map(summaries, func(s annotation.Summary) string { return s.Class })
	slices.Sort(classes)
	add(evidence.LabelClass, func(s annotation.Summary) float64 { return float64(slices.Index(classes, s.Class)) })
	add(evidence.LabelPresence, func(s annotation.Summary) float64 { return min(1, s.Objects) })
	add(evidence.LabelNumber, func(s annotation.Summary) float64 { return s.Objects })
	add(evidence.LabelSize, func(s annotation.Summary) float64 { return s.Size })
	add(evidence.LabelContrast, func(s annotation.Summary) float64 { return s.Contrast })
	add(evidence.LabelBackground, func(s annotation.Summary) float64 { return s.Background })
	return labels, nil
}

// chosenSamples are some committed samples, and their names in the same order.
type chosenSamples struct {
	set   description.Set
	names []loop.Name
}

// chooseRecent is choose for the last round. It goes back until there are enough samples, by at most recentRounds.
func (x *inspection) chooseRecent(ctx context.Context, enough, limit uint64) (chosenSamples, error) {
	last := x.query.LastRound
	first := last
	for first > max(x.firstRound, last-recentRounds+1) && x.count(first, last) < enough {
		first--
	}
	return x.choose(ctx, first, last, limit)
}

// choose lists about limit samples of a range of rounds, or all if they are fewer. It reads none of them.
func (x *inspection) choose(ctx context.Context, first, last int, limit uint64) (chosen chosenSamples, _ error) {
	selection := loop.Selection{
		Space:      x.query.Space,
		Campaign:   x.query.Campaign,
		Domain:     sample.Train,
		FirstRound: first,
		LastRound:  last,
		AtLeast:    x.query.AtLeast,
	}

	// Scenarios follow a low-discrepancy sequence, of which every second point may cover only half of a factor's range.
	// So choose by a hash, with probability limit/total.
	total := x.count(first, last)
	take := func(name loop.Name) bool {
		hash := sample.HashInts("hone/inspect/1", uint64(name.Round), uint64(name.Component), name.Index)
		return hash%max(1, total) < limit
	}

	var samples []description.Sample
	for committed, err := range x.c.options.View.Committed(ctx, selection) {
		if err != nil {
			return chosenSamples{}, err
		}
		if take(committed.Row.Name) {
			chosen.names = append(chosen.names, committed.Row.Name)
			samples = append(samples, x.c.storedSample(ctx, committed.Row.Digest, committed.Address))
		}
	}
	chosen.set = description.Listed(samples)
	return chosen, nil
}

// storedSample returns a sample that is read from its pack on demand.
func (c *Coordinator) storedSample(ctx context.Context, digest loop.Digest, at loop.Address) description.Sample {
	return description.Sample{Digest: digest, Read: func() ([]loop.Member, error) {
		stored, err := c.options.Packs.ReadRange(ctx, at.Key, at.Offset, at.Length)
		if err != nil {
			return nil, err
		}
		_, members, _, err := sample.ReadSample(stored, sample.MaxSampleBytes)
		return members, err
	}}
}

// scenarios derives the scenarios of samples from their names.
func (x *inspection) scenarios(names []loop.Name) ([]loop.Scenario, error) {
	scenarios, err := x.c.drawScenarios(x.query.Campaign, x.space.Version, names)
	if errors.Is(err, loop.ErrNotFound) {
		err = loop.NotFound("campaign", "campaign %q was deleted", x.query.Campaign)
	}
	return scenarios, err
}

// scoreTable joins scenarios with their values, and leaves out those whose value is NaN.
// The result has a column per factor: each sample's level (Codes) and its position within
// that level's numeric bin (Positions).
func (x *inspection) scoreTable(measure string, scenarios []loop.Scenario, values []float64) evidence.SampleScores {
	out := evidence.SampleScores{
		Model:     measure,
		Codes:     make([][]loop.Code, len(x.space.Factors)),
		Positions: make([][]uint8, len(x.space.Factors)),
	}

	for i, scenario := range scenarios {
		if math.IsNaN(values[i]) {
			out.Unscored++
			continue
		}

		out.Scored++
		out.Values = append(out.Values, values[i])
		for f, code := range scenario.Codes {
			out.Codes[f] = append(out.Codes[f], code)
		}
		for f := range out.Positions {
			out.Positions[f] = append(out.Positions[f], evidence.Position(scenario.Fractions[f]))
		}
	}
	out.Sort()
	return out
}
