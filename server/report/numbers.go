package report

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hone/api"
	"hone/loop"
)

// Options select the contents of a report.
type Options struct {
	Campaign string
	// Control optionally names a campaign of the same space to compare with.
	Control string
	// Exam names the evaluation set on which both campaigns are scored. If it is empty, the curves prefer real examples,
	// and the verdict a held-out set.
	Exam string
	// Comparison, if set, is shown instead of a new one. It must include the campaign and its control.
	Comparison *api.Verdict
	// Price is the cost of one hour of generation, in the reader's currency. If it is 0, the campaign's price is used,
	// if any.
	Price float64
	// Renders, if set, supplies the images that only the folder of an experiment's project has.
	Renders Renders
	// Now is the timestamp shown in the report.
	Now time.Time
}

// Mismatch is the error for a control that belongs to a different space than the campaign.
type Mismatch struct {
	Campaign, Space       string
	Control, ControlSpace string
}

func (m *Mismatch) Error() string {
	return fmt.Sprintf("%s uses space %s, but %s uses %s: they cannot be compared",
		m.Control, m.ControlSpace, m.Campaign, m.Space)
}

// Numbers is the data of a report, as collected by [Gather]. It is also the report's JSON form; only the HTML page
// includes the images.
type Numbers struct {
	Campaign api.Campaign  `json:"campaign"`
	Control  *api.Campaign `json:"control,omitempty"`
	// Basis says which outcomes the accuracies are measured on, and has the comparison with the control.
	Basis
	At       string          `json:"at"`       // RFC 3339, UTC
	Accuracy []SliceAccuracy `json:"accuracy"` // overall first, then by slice
	Budget   []RoundBudget   `json:"budget"`   // the latest rounds, ascending
	// Damped has the slices whose boost the latest round damps or quarantines.
	Damped     []api.Memory `json:"damped"`
	Notes      []string     `json:"notes"` // from the latest round
	codedNotes []api.RoundNote
	// Tilt, Advice and Twins are those of the latest round's [api.Decision]. A tilt shifts generation towards the
	// scenarios of high-scoring samples. A twin compares a slice that fails on real examples with its synthetic ones.
	Tilt     *api.Tilt      `json:"tilt,omitempty"`
	Advice   *api.Advice    `json:"advice,omitempty"`
	Twins    []api.Twin     `json:"twins,omitempty"`
	Forecast api.Forecast   `json:"forecast"`
	Coverage []PairCoverage `json:"coverage"`
	// Gaps lists the campaign's coverage gaps.
	Gaps api.Gaps `json:"gaps"`
	// Drift compares the observed deployment distribution with the campaign's target.
	Drift api.Drift `json:"drift"`
	// Gates, Workers and Slices are the gate pass rates by gate, by worker and by slice.
	Gates   []PassRate `json:"gates"`
	Workers []PassRate `json:"workers"`
	Slices  []PassRate `json:"slices"`
	// Alignment is set if the campaign has the alignment gate.
	Alignment *Alignment `json:"alignment,omitempty"`
	// GateTilt is set if the campaign has tilt_by.
	GateTilt *GateTilt `json:"gate_tilt,omitempty"`
	// Held lists the holds (cordons) placed on the campaign's workers while it ran.
	Held []HeldWorker `json:"held"`
	Cost Cost         `json:"cost"`
	// Total is the campaign's cost, at the price of the options if they have one. Unlike Cost, it includes loading,
	// rejected attempts and usage. It is nil until workers have reported some.
	Total *api.Cost `json:"total_cost,omitempty"`
	// Datasets has the latest version of each dataset that the campaign publishes.
	Datasets []api.Dataset `json:"datasets"`
	Version  string        `json:"server_version"`
	// Sequence is the sequence at which the campaign was read; every query waits for the view to reach it.
	Sequence uint64 `json:"sequence"`

	experiment *Experiment    // nil unless the campaign is the steered arm of one, and has a verdict
	latest     *api.Decision  // the latest round's decision; nil before the first round
	pictures   []sliceGallery // samples of the boosted slices
	failures   []sliceGallery // failures in slices that appear unlearnable
	tiltStrips []sliceGallery // samples from before and after the tilt
}

// SliceAccuracy has both campaigns' accuracy curves for one slice.
type SliceAccuracy struct {
	Name  string            `json:"name"`
	Slice map[string]string `json:"slice"` // level by factor
	// Asked is set if the evaluation set has samples drawn specifically from this slice.
	Asked bool `json:"asked,omitempty"`
	// Campaign and Control have a point per model version, in the order in which
	// the versions' first outcomes were posted.
	Campaign []AccuracyPoint `json:"campaign"`
	Control  []AccuracyPoint `json:"control,omitempty"`
	slice    loop.Slice
}

// AccuracyPoint is the accuracy of one model version in one slice.
type AccuracyPoint = api.AccuracyPoint

// RoundBudget is the allocation of a round's training samples.
type RoundBudget struct {
	Round   int           `json:"round"`
	Samples int64         `json:"samples"`
	Parts   []BudgetShare `json:"parts"` // the base first, then by descending sample count
}

// BudgetShare is the part of a round allocated to a slice or to the base, which is drawn from the whole space.
type BudgetShare struct {
	Name    string  `json:"name"`
	Samples int64   `json:"samples"`
	Share   float64 `json:"share"` // share of the round's mixture, from 0 to 1
	// Sentence explains the boost; it is empty for the base.
	Sentence string `json:"sentence,omitempty"`
}

// PassRate is the fraction of attempts that passed the gates.
type PassRate = api.PassRate

// HeldWorker is a period in which a worker was held (cordoned), with the reason. Times are RFC 3339, in UTC.
type HeldWorker struct {
	Worker string `json:"worker"`
	Since  string `json:"since"`
	Until  string `json:"until,omitempty"` // empty if the hold lasts until it is released manually
	Why    string `json:"why"`
	// Doubtful counts the campaign's samples that the worker generated while it was already suspect.
	Doubtful int64 `json:"doubtful"`
}

// Cost is the generation time of the committed samples and its cost at the hourly price. Price and Money are 0 if no
// price is known.
type Cost struct {
	Seconds  float64     `json:"seconds"`
	Price    float64     `json:"price_per_hour,omitempty"`
	Money    float64     `json:"money,omitempty"`
	Currency string      `json:"currency,omitempty"`
	ByRound  []CostShare `json:"by_round"`         // evaluation samples included
	BySlice  []CostShare `json:"by_slice"`         // training samples only
	Training float64     `json:"training_seconds"` // the part of Seconds spent on training samples
	// UsageMoney is the cost of the campaign's usage, such as tokens. Money does not include it.
	UsageMoney float64 `json:"usage_money,omitempty"`
}

// CostShare is the cost of one round or slice.
type CostShare struct {
	Name    string  `json:"name"`
	Samples int64   `json:"samples"`
	Seconds float64 `json:"seconds"`
	Money   float64 `json:"money,omitempty"`
}

// Size limits that keep a report readable for any space.
const (
	maxSlices = 12 // slice charts
	maxRounds = 60 // most recent rounds
	maxLevels = 12 // rows and columns of a heat map
	maxPairs  = 6  // heat maps
	maxRows   = 12 // rows of a table of names
)

// Gather collects a report's data through the server's public API. It returns a [*Mismatch] if the control is not
// comparable, and the client's loop.ErrNotFound if something does not exist.
func Gather(ctx context.Context, client *api.Client, o Options) (*Numbers, error) {
	campaign, err := openArm(ctx, client, o.Campaign)
	if err != nil {
		return nil, err
	}

	arms := []*arm{campaign} // the campaign, and then its control, if any
	n := &Numbers{
		Campaign: campaign.Campaign,
		At:       o.Now.UTC().Format(time.RFC3339),
		Sequence: campaign.Sequence,
		Damped:   []api.Memory{},
		Notes:    []string{},
		Datasets: []api.Dataset{},
	}

	if o.Control != "" {
		control, err := openArm(ctx, client, o.Control)
		if err != nil {
			return nil, err
		}

		if control.space.Name != campaign.space.Name {
			return nil, &Mismatch{
				Campaign:     o.Campaign,
				Space:        campaign.space.Name,
				Control:      o.Control,
				ControlSpace: control.space.Name,
			}
		}

		arms = append(arms, control)
		n.Control = &control.Campaign
	}

	if err := n.addAPIParts(ctx, client, campaign); err != nil {
		return nil, err
	}

	// Compute the other parts by SQL. The basis names the evaluation set, which decides the slices to chart; the
	// curves, pass rates, coverage and thumbnails are then about those slices.
	q := &querier{client: client, runSQL: client.OwnSQL, arm: campaign}
	n.Budget, err = q.budget(ctx)
	if err != nil {
		return nil, err
	}

	if err := n.addComparison(ctx, client, arms, &o); err != nil {
		return nil, err
	}
	if err := n.chooseSlices(ctx, client, campaign, n.Exam); err != nil {
		return nil, err
	}
	if err := n.addCurves(ctx, client.OwnSQL, arms, n.Accuracy); err != nil {
		return nil, err
	}
	if err := q.gates(ctx, n, n.Accuracy[1:]); err != nil { // the charted slices, without the whole space
		return nil, err
	}

	n.Alignment, err = q.alignment(ctx)
	if err != nil {
		return nil, err
	}
	n.GateTilt, err = q.gateTilt(ctx)
	if err != nil {
		return nil, err
	}
	if n.GateTilt != nil {
		n.GateTilt.modelsCompared = n.Comparison != nil
	}
	if err := q.addTiltStrips(ctx, n); err != nil {
		return nil, err
	}

	n.Held, err = q.holds(ctx)
	if err != nil {
		return nil, err
	}

	// A price in the options replaces the campaign's, also in the total.
	price := campaign.config.Price
	if o.Price > 0 {
		price = loop.Price{GPUHour: o.Price}
	}
	n.Cost, err = q.cost(ctx, &price)
	if err != nil {
		return nil, err
	}

	for _, u := range n.Campaign.Usage {
		if u.Money != nil {
			n.Cost.UsageMoney += *u.Money
		}
	}

	n.Total = campaign.Cost
	if n.Total != nil && o.Price > 0 {
		seconds := campaign.Spent
		n.Total = &api.Cost{GPUSeconds: seconds, Money: new(price.Of(1000*seconds) + n.Cost.UsageMoney)}
	}
	n.Coverage, err = q.coverage(ctx, n)
	if err != nil {
		return nil, err
	}
	return n, q.thumbnails(ctx, n)
}

// addComparison adds the basis and, for a run of a project, the description of its experiment.
func (n *Numbers) addComparison(ctx context.Context, client *api.Client, arms []*arm, o *Options) (err error) {
	verdict := o.Comparison
	if verdict == nil {
		verdict, err = experimentVerdict(ctx, client, arms, o.Exam)
	}
	if err == nil {
		n.Basis, err = chooseBasis(ctx, client.OwnSQL, arms, o.Exam, verdict, true /* preferReal */)
	}

	name := arms[0].Membership.Experiment
	if err != nil || verdict == nil || name == "" {
		return err
	}
	summary, err := FindExperiment(ctx, client, name)
	if err == nil && summary.Project != "" {
		options := ExperimentOptions{Images: &ImageSource{Renders: o.Renders}}
		n.experiment, err = DescribeExperiment(ctx, client, &summary, verdict, options)
	}
	return err
}

// addAPIParts adds the parts that the API has ready, and that need no SQL.
func (n *Numbers) addAPIParts(ctx context.Context, client *api.Client, campaign *arm) error {
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}

	n.Version = status.Version
	if err := n.addLatestRound(ctx, client, campaign); err != nil {
		return err
	}
	n.Forecast, err = client.Forecast(ctx, campaign.Name, api.Ahead{})
	if err != nil {
		return err
	}

	n.Gaps, err = client.Gaps(ctx, campaign.Name)
	if failsReport(err) {
		return err
	}
	n.Drift, err = client.Drift(ctx, campaign.space.Name, api.DriftOptions{Version: campaign.space.Version})
	if failsReport(err) {
		return err
	}

	for _, name := range []string{campaign.Name, loop.EvaluationSet(campaign.Name)} {
		version, err := client.Dataset(ctx, name, 0)
		if err == nil {
			n.Datasets = append(n.Datasets, version)
		} else if !errors.Is(err, loop.ErrNotFound) {
			return err
		}
	}
	return nil
}

// failsReport reports whether the error of an optional part fails the whole report. A 4xx does not: the space may
// have too many constraints.
func failsReport(err error) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return err != nil && (!ok || problem.Status >= 500)
}

// addLatestRound adds the decision of the campaign's latest round, if it has one.
func (n *Numbers) addLatestRound(ctx context.Context, client *api.Client, a *arm) error {
	if a.Round == 0 {
		return nil
	}

	latest, err := client.Round(ctx, a.Name, a.Round, 0)
	if err != nil || latest.Decision == nil {
		return err
	}

	n.latest = latest.Decision
	for _, m := range n.latest.Memory {
		if m.Quarantined || m.Sentence != "" {
			n.Damped = append(n.Damped, m)
		}
	}

	n.Notes = append(n.Notes, n.latest.Notes...)
	n.codedNotes = n.latest.CodedNotes
	n.Tilt = n.latest.Tilt
	n.Advice = n.latest.Advice
	n.Twins = n.latest.Twins
	return nil
}

// chooseSlices picks the slices to chart: the boosted ones, which the forecast lists, and, if another campaign
// generated the evaluation set, those that its first round sampled specifically.
func (n *Numbers) chooseSlices(ctx context.Context, client *api.Client, a *arm, evalSet string) (err error) {
	var evalFirstRound api.Round
	if evalCampaign := loop.EvaluatedCampaign(evalSet); evalCampaign != "" && evalCampaign != a.Name {
		evalFirstRound, err = client.Round(ctx, evalCampaign, 1, 0)
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return err
		}
	}

	var boosted []loop.Slice
	for _, s := range n.Forecast.Slices {
		if slice, ok := sliceOf(a.space, s.Slice); ok {
			boosted = append(boosted, slice)
		}
	}
	n.Accuracy = chartedSlices(a.space, evalFirstRound.Decision, boosted)
	return nil
}

// last returns the latest point of a curve, if there is one.
func last(points []AccuracyPoint) (p AccuracyPoint, ok bool) {
	if len(points) == 0 {
		return p, false
	}
	return points[len(points)-1], true
}

// Experiment returns the description with which the page begins, or nil.
func (n *Numbers) Experiment() *Experiment { return n.experiment }
