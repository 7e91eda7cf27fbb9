package reviews

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// Rows is the extension of [route.Samples] that review needs. The view in package analytics implements it.
type Rows interface {
	ReviewRows(ctx context.Context, q loop.ReviewQuery) ([]loop.ReviewRow, error)
	// MayBeFlagged lists at least the campaigns whose gates have flagged samples.
	MayBeFlagged(ctx context.Context, atLeast uint64) ([]string, error)
}

// Strata is an optional extension of [route.Gates] for calibrated gates. The stage in package gate implements it. A
// stratum is a combination of factor levels for which a gate has a threshold of its own.
type Strata interface {
	Strata(space *loop.Space, names []string, gating *loop.Gating) map[string]loop.GateStrata
}

// The scores, after the gate's name, by which gates queue a sample.
const (
	uncalibratedScore   = ".review"
	suspectedLabelScore = ".suspected_label"
)

const (
	// maxFlagged bounds the samples that one score of one gate queues.
	maxFlagged = 10_000
	// spotCheck is how many samples of an unjudged stratum are queued even if calibration needs none.
	spotCheck = 16
)

// reviewSet holds all of a campaign's samples for review at one moment. Users see them in named queues, one for each
// reason:
//
//   - [api.QueueRejected]: a gate rejected the sample, and the campaign kept it
//   - [api.QueueSuspectedLabel]: a gate suspects that its label is wrong
//   - [api.QueueUncalibrated]: a gate has no threshold for its stratum yet, and needs accepted samples to calibrate one
//   - [api.QueueSlice]: it belongs to a newly boosted slice, which a person may have to sign off
//   - [api.QueueTilt]: its round was tilted, which means shifted towards the scenarios of high-scoring samples
type reviewSet struct {
	routes    *routes
	campaign  string
	space     *loop.Space
	slices    []leader.NewSlice
	strata    map[string]loop.GateStrata
	entries   map[loop.Name]*entry
	scenarios map[int]*coordinator.Scenarios // by round
}

// entry is a sample that is queued, reviewed or requested by name.
type entry struct {
	name loop.Name
	// row is nil if the sample was withdrawn.
	row    *loop.ReviewRow
	review *state.Review
	// withdrawal is nil unless a user has withdrawn the sample.
	withdrawal *state.Withdrawal
	// queues lists the queues that it is in now, and reasons explains why.
	queues, reasons []string
	// unbiased lists the gates that it may calibrate, because its selection did not depend on their scores.
	unbiased []string
}

// add puts the entry into a queue, with a formatted reason.
func (e *entry) add(queue, format string, args ...any) {
	e.queues = lists.AppendUnique(e.queues, queue)
	e.reasons = append(e.reasons, fmt.Sprintf(format, args...))
}

// queuedFor returns why the sample was queued when it was reviewed, or else why it is queued now.
func (e *entry) queuedFor() []string {
	if e.review != nil {
		return e.review.Sample.Queues
	}
	return e.queues
}

// buildReviewSet derives a campaign's review set. With onlyNames, it derives only the entries of those samples, which
// need not be queued.
func (c *routes) buildReviewSet(ctx context.Context, name string, onlyNames []loop.Name) (*reviewSet, error) {
	q := &reviewSet{routes: c, campaign: name, entries: map[loop.Name]*entry{}}
	q.scenarios = map[int]*coordinator.Scenarios{}
	query := loop.ReviewQuery{Campaign: name, Rejected: true}
	var gates []string
	var gating *loop.Gating
	var reviews []state.Review
	var withdrawals []state.Withdrawal
	tilted := map[loop.Name]bool{}

	// Collect the places to look up in the view. A place is a sample's name without its attempt. First come the samples
	// of tilted rounds, then those of new slices that await sign-off, and those that have a verdict.
	c.View(ctx, func(s *state.State) {
		if campaign, ok := s.Campaign(name); ok {
			space := s.CampaignSpace(&campaign)
			q.space = space.Space
			q.slices = leader.NewSlices(s, &campaign)
			reviews = s.Reviews(name)
			withdrawals = s.Withdrawals(name)
			gates = campaign.Campaign.Gates
			gating = s.Gating(name)
			query.Space = campaign.Campaign.Space
			query.AtLeast = s.Sequence()
			for _, place := range leader.TiltedSamples(s, &campaign) {
				tilted[place] = true
				query.Places = append(query.Places, place)
			}
		}
	})

	if q.space == nil {
		return nil, route.MissingCampaign(name)
	}
	if stage, ok := c.Gates.(Strata); ok {
		q.strata = stage.Strata(q.space, gates, gating)
	}

	sliceAt := map[loop.Name]*leader.NewSlice{}
	for i := range q.slices {
		for _, place := range q.slices[i].Unreviewed {
			sliceAt[place] = &q.slices[i]
			query.Places = append(query.Places, place)
		}
	}

	for sample, review := range state.LatestReviews(reviews) {
		q.entry(sample).review = review
		if !review.Withdrew() {
			query.Places = append(query.Places, sample)
		}
	}

	q.addWithdrawals(withdrawals, onlyNames)

	// Also ask for the samples that each gate has flagged by one of its two scores.
	for _, gate := range gates {
		gateStrata := q.strata[gate]
		query.Flags = append(query.Flags,
			loop.ReviewFlag{
				Score:      gate + uncalibratedScore,
				Gate:       gateStrata.Label,
				By:         gateStrata.By,
				PerStratum: max(gateStrata.Needed, spotCheck),
				Total:      maxFlagged,
			},
			loop.ReviewFlag{Score: gate + suspectedLabelScore, PerStratum: maxFlagged, Total: maxFlagged})
	}

	if len(onlyNames) > 0 {
		query.Places = onlyNames
		query.Only = true
	}
	rows, err := c.rows(ctx, query)
	if err != nil {
		return nil, err
	}

	if err := q.addRows(ctx, rows, query.Flags, gates, sliceAt); err != nil {
		return nil, err
	}

	// The remaining samples of tilted rounds form the last queue.
	for place, e := range q.entries {
		place.Attempt = 0
		// These calibrate no gate, because a gate's scores may have tilted the round.
		if len(e.queues) == 0 && e.row != nil && e.row.RejectedBy == "" && tilted[place] {
			e.add(api.QueueTilt, "sample scores tilted round %d", place.Round)
		}
	}
	return q, nil
}

// addWithdrawals adds the withdrawals of the samples that have a verdict or are requested.
func (q *reviewSet) addWithdrawals(withdrawals []state.Withdrawal, requested []loop.Name) {
	for i := range withdrawals {
		if name := withdrawals[i].Name; q.entries[name] != nil || slices.Contains(requested, name) {
			q.entry(name).withdrawal = &withdrawals[i]
		}
	}
}

// addRows puts each row into the queue for the first reason that applies. flags are those of the query that returned
// the rows, gates are the campaign's, and sliceAt has the new slice of each place that awaits sign-off.
func (q *reviewSet) addRows(
	ctx context.Context,
	rows []loop.ReviewRow,
	flags []loop.ReviewFlag,
	gates []string,
	sliceAt map[loop.Name]*leader.NewSlice,
) error {
	strata := map[string]*stratum{}
	for i := range rows {
		row := &rows[i]
		e := q.entry(row.Name)
		e.row = row
		place := row.Name
		place.Attempt = 0

		switch {
		case row.RejectedBy != "":
			e.add(api.QueueRejected, "rejected by %s: %s", row.RejectedBy, row.Reason)
		case row.Flag >= 0: // the index in flags of the flag that selected the row
			score := flags[row.Flag].Score
			if gate, suspected := strings.CutSuffix(score, suspectedLabelScore); suspected {
				e.add(api.QueueSuspectedLabel, "%s suspects a wrong label", gate)
				continue
			}

			gate := strings.TrimSuffix(score, uncalibratedScore)
			if err := q.addUncalibrated(ctx, e, gate, strata); err != nil {
				return err
			}
		case sliceAt[place] != nil:
			e.add(api.QueueSlice, "new slice %s", q.space.Describe(sliceAt[place].Slice))
			e.unbiased = append(e.unbiased, gates...)
		}
	}
	return nil
}

// rows reads the samples that a query selects from the view, without those whose bytes are gone.
func (c *routes) rows(ctx context.Context, query loop.ReviewQuery) ([]loop.ReviewRow, error) {
	view, ok := c.Samples.(Rows)
	if !ok {
		return nil, fmt.Errorf("the view does not support review: %w", loop.ErrUnavailable)
	}

	rows, err := view.ReviewRows(ctx, query)
	c.View(ctx, func(s *state.State) {
		rows = slices.DeleteFunc(rows, func(r loop.ReviewRow) bool {
			if r.RejectedBy != "" { // it may have been deleted (C35)
				return !s.References(r.Address.Key)
			}
			return s.HasExpired(query.Campaign, r.Name)
		})
	})
	return rows, err
}

// entry returns a sample's entry, which it creates if necessary.
func (q *reviewSet) entry(name loop.Name) *entry {
	if q.entries[name] == nil {
		q.entries[name] = &entry{name: name}
	}
	return q.entries[name]
}

// stratum counts the flagged samples of one gate's stratum that were seen, and the scores that its calibration lacks.
type stratum struct{ seen, missing int }

// addUncalibrated queues a sample that a gate could not judge, if its stratum still lacks scores.
func (q *reviewSet) addUncalibrated(ctx context.Context, e *entry, gate string, strata map[string]*stratum) error {
	gateStrata, calibrated := q.strata[gate] // whether the gate is of the kind that learns thresholds from reviews
	levels, err := q.levels(ctx, e.name, gateStrata.By)
	if err != nil {
		return err
	}

	labels := lists.Map(gateStrata.By, func(factor string) string { return factor + "=" + levels[factor] })
	reason := gate + " asks for a review"
	if calibrated {
		reason = gate + " had no threshold"
		if len(labels) > 0 {
			reason += " for " + strings.Join(labels, ",")
		}
	}

	// The reason names the gate and the levels, so it identifies the stratum.
	s := strata[reason]
	if s == nil {
		s = &stratum{}
		strata[reason] = s
		if calibrated {
			s.missing = gateStrata.Missing(levels)
		}
	}

	// Queue an unreviewed sample while the calibration lacks scores, and the first spotCheck of a stratum in any case.
	s.seen++
	if e.review == nil && (s.missing > 0 || s.seen <= spotCheck) {
		s.missing--
		e.add(api.QueueUncalibrated, "%s", reason)
		e.unbiased = append(e.unbiased, gate)
	}
	return nil
}

// scenario derives a sample's scenario from its name.
func (q *reviewSet) scenario(ctx context.Context, name loop.Name) (loop.Scenario, error) {
	if q.scenarios[name.Round] == nil { // the queue is not ordered by round
		q.scenarios[name.Round] = q.routes.Scenarios(ctx, q.campaign, q.space.Version)
	}
	return q.scenarios[name.Round].Of(name)
}

// levels returns a sample's levels of the named factors.
func (q *reviewSet) levels(ctx context.Context, name loop.Name, factors []string) (map[string]string, error) {
	scenario, err := q.scenario(ctx, name)
	if err != nil {
		return nil, err
	}
	levels := make(map[string]string, len(factors))
	for _, factor := range factors {
		f := q.space.Factor(factor)
		levels[factor] = q.space.Text(f, scenario.Codes[f])
	}
	return levels, nil
}

// calibration returns the scores that an acceptance of the sample passes to the gates, or nil (C32). Only scores
// from a gate's current setup count.
//
//	why the sample is reviewed            whose scores are passed
//	a gate rejected it                    that gate's
//	a gate had no threshold for it        that gate's
//	it belongs to a new slice             those of each gate that left it unjudged
//	suspected label, tilt, or no queue    none: the selection may be biased
func (q *reviewSet) calibration(ctx context.Context, e *entry) (*loop.Reviewed, error) {
	out := &loop.Reviewed{Gates: e.row.Gates, RejectedBy: e.row.RejectedBy}
	var factors []string
	for _, gate := range lists.SortedKeys(q.strata) {
		unjudged := slices.Contains(e.row.Scores, loop.Score{Name: gate + uncalibratedScore, Value: 1})
		current := slices.Contains(strings.Split(e.row.Gates, ","), q.strata[gate].Label)

		eligible := gate == e.row.RejectedBy || (unjudged && slices.Contains(e.unbiased, gate))
		if !current || !eligible {
			continue
		}

		factors = append(factors, q.strata[gate].By...)
		for _, score := range e.row.Scores {
			if strings.HasPrefix(score.Name, gate+".") {
				out.Scores = append(out.Scores, score)
			}
		}
	}

	if len(out.Scores) == 0 {
		return nil, nil
	}
	var err error
	out.Levels, err = q.levels(ctx, e.name, factors)
	return out, err
}

// item describes an entry for a reviewer.
func (q *reviewSet) item(ctx context.Context, e *entry) (api.ReviewItem, error) {
	scenario, err := q.scenario(ctx, e.name)
	if err != nil {
		return api.ReviewItem{}, err
	}

	out := api.ReviewItem{
		Sample:    e.name.Key(),
		Queues:    append([]string{}, e.queuedFor()...),
		Why:       e.reasons,
		Described: api.Describe(q.space, scenario),
		Withdrawn: e.row == nil,
	}

	// The released API schema does not list QueueTilt among the values of Queues, so leave it out.
	out.Queues = slices.DeleteFunc(out.Queues, func(queue string) bool { return queue == api.QueueTilt })
	if e.review != nil {
		out.Digest = e.review.Sample.Digest
		out.RejectedBy = e.review.Sample.RejectedBy
		out.Review = route.Review(e.review)
	}

	if e.withdrawal != nil {
		out.Digest = e.withdrawal.Digest
		out.Withdrawal = route.Withdrawal(e.withdrawal)
	}
	if e.row != nil && e.row.RejectedBy == "" {
		out.NotReplaced = q.routes.WhyNotReplaced(ctx, state.RevokedSample{Campaign: q.campaign, Name: e.name})
	}

	if e.row != nil {
		out.Digest = e.row.Digest
		out.RejectedBy = e.row.RejectedBy
		out.Scores = map[string]float64{}
		for _, score := range e.row.Scores {
			out.Scores[score.Name] = score.Value
		}
	}
	return out, nil
}

// compareNames is the order of the queue's pages.
func compareNames(a, b loop.Name) int {
	return cmp.Or(cmp.Compare(a.Round, b.Round), cmp.Compare(a.Domain, b.Domain),
		cmp.Compare(a.Component, b.Component), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Attempt, b.Attempt))
}

// Flagged returns a function that counts the samples of a campaign that its gates have queued for review, and that have
// no verdict. The campaigns without flagged samples share one query.
func Flagged(ctx context.Context, s *route.Server) func(campaign string) (int, error) {
	candidates := sync.OnceValues(func() ([]string, error) {
		if view, ok := s.Samples.(Rows); ok {
			return view.MayBeFlagged(ctx, s.Node.Sequence())
		}
		return nil, nil
	})
	return func(campaign string) (int, error) {
		if names, err := candidates(); !slices.Contains(names, campaign) {
			return 0, err
		}
		return (&routes{s}).countFlagged(ctx, campaign)
	}
}

func (c *routes) countFlagged(ctx context.Context, campaign string) (n int, err error) {
	q, err := c.buildReviewSet(ctx, campaign, nil)
	if err != nil {
		return 0, err
	}

	for _, e := range q.entries {
		flagged := slices.Contains(e.queues, api.QueueUncalibrated) || slices.Contains(e.queues, api.QueueSuspectedLabel)
		if flagged && e.review == nil {
			n++
		}
	}
	return n, nil
}
