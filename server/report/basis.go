package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// Basis is the evaluation set on which accuracy is shown, and the comparison with the control on that set.
type Basis struct {
	// Exam names the set. If it is empty, each campaign is measured on the outcomes that it learns from.
	Exam       string       `json:"exam,omitempty"`
	Comparison *api.Verdict `json:"comparison,omitempty"`
	Verdict    string       `json:"verdict,omitempty"`
	// Caveats name the set, and say what the verdict covers or why there is none.
	Caveats []string `json:"caveats,omitempty"`
	// Run has the compared models of the control and of the campaign. The comparison may also have other seeds.
	Run api.PairedRun `json:"-"`
	// ComparedOn is the comparison's set, as the campaign names it. It may differ from Exam.
	ComparedOn string `json:"-"`
	// controlEvalSet is the control's counterpart of Exam, which differs if each campaign generated its own set.
	controlEvalSet string
	// set is the verdict's set, with no Origin, or else the best set of the newest models.
	set verdicts.Set
	// onlyReal leaves the synthetic examples of Exam out of the curves.
	onlyReal bool
	// onlyLatest leaves out the older points.
	onlyLatest bool
}

// chooseBasis compares a campaign, arms[0], with its control, arms[1], if it has one, and chooses the outcomes of the
// curves. With preferReal, those are on real examples if the campaign has any, whichever set the verdict uses. evalSet
// and known are as Exam and Comparison in [Options]: the set that the user asked for, or "", and a comparison that is
// already computed, or nil.
func chooseBasis(
	ctx context.Context, sql Query, arms []*arm, evalSet string, known *api.Verdict, preferReal bool,
) (Basis, error) {
	request := verdicts.Request{
		Source: verdicts.Source{
			Query:    sql,
			Space:    arms[0].space,
			Schema:   arms[0].schema,
			Sequence: max(arms[0].Sequence, arms[len(arms)-1].Sequence),
		},
		EvalSet: evalSet,
	}
	b, err := compareArms(ctx, request, arms, known)
	if err != nil {
		return b, err
	}

	var headline *verdicts.Headline
	if preferReal && b.set.Origin != verdicts.Real {
		headline, err = request.Headline(ctx, arms[0].Name, cmp.Or(b.ComparedOn, evalSet))
	}

	switch {
	case headline != nil:
		b.onlyReal = true
		if headline.Set.Name != b.ComparedOn {
			b.Caveats = append(b.Caveats, headline.Caveats()...)
			b.Exam = headline.Set.Name
			b.controlEvalSet = b.Exam
		}
	case b.Comparison == nil && b.set.Name != "":
		b.Caveats = append(b.Caveats, b.set.Caveats()...)
		b.onlyReal = preferReal && b.set.Origin == verdicts.Real
	}
	return b, err
}

// compareArms compares a campaign with its control. If they cannot be compared, it chooses the best evaluation set that
// they share, or else the campaign's best.
//
// An obstacle (see [verdicts.Obstacle]) is an error that only says why models cannot be compared. The report goes on
// after one; any other error is fatal.
func compareArms(
	ctx context.Context, request verdicts.Request, arms []*arm, known *api.Verdict,
) (b Basis, err error) {
	b.Exam = request.EvalSet
	b.controlEvalSet = request.EvalSet
	campaign := arms[0]
	control := arms[len(arms)-1] // the campaign itself, if it has no control

	useSet := func(set *verdicts.Set) {
		b.set = *set
		b.Exam = set.Of(verdicts.Model{Campaign: campaign.Name})
		b.controlEvalSet = set.Of(verdicts.Model{Campaign: control.Name})
	}

	// With a control, try a paired comparison. If there is an obstacle, it becomes a caveat.
	if len(arms) > 1 {
		b.Comparison = known
		if known == nil {
			b.Comparison, err = comparePair(ctx, request, campaign.Name, control.Name)
		}

		if err == nil {
			useSet(&verdicts.Set{Name: b.Comparison.EvalSet, Own: b.Comparison.OwnSets})
			b.ComparedOn = b.Exam
			b.describeComparison(campaign.Name)
			return b, nil
		}

		obstacle, fatal := verdicts.Obstacle(err)
		b.Caveats = []string{obstacle}
		if fatal != nil {
			return b, fatal
		}
	}

	// Without a comparison, find each arm's newest model, up to the first arm that has none.
	var models []verdicts.Model
	for _, arm := range arms {
		m, err := request.Newest(ctx, arm.Name, 0)
		if _, fatal := verdicts.Obstacle(err); fatal != nil {
			return b, fatal
		}
		if err != nil {
			break
		}
		models = append(models, m)
	}

	// Choose a set for all of these models. If they share none, drop the control's model and try again.
	for ; len(models) > 0; models = models[:len(models)-1] {
		// With side 1 empty, Choose compares nothing, and returns the best set that these models share.
		request.Sides[0] = models
		set, err := chooseForCurves(ctx, request, campaign)
		if _, fatal := verdicts.Obstacle(err); fatal != nil {
			return b, fatal
		}
		if err == nil {
			// The control's own set is not comparable if it was not among those considered, or if another seed drew
			// other scenarios for it. Its curve is then measured on the campaign's set.
			if len(models) < len(arms) || campaign.config.Seed != control.config.Seed {
				control = campaign
			}
			useSet(&set)
			break
		}
	}

	return b, nil
}

// Judge returns the verdicts of experiments, as [api.Client] does.
type Judge interface {
	Verdict(ctx context.Context, experiment string, o api.VerdictOptions) (api.Verdict, error)
}

// experimentVerdict returns the verdict that includes a campaign and its control, or nil if they are no finished seed
// of an experiment.
func experimentVerdict(ctx context.Context, judge Judge, pair []*arm, evalSet string) (found *api.Verdict, _ error) {
	membership := pair[0].Membership
	if len(pair) < 2 || verdicts.ControlOf(membership) != pair[1].Name {
		return found, nil
	}

	verdict, err := judge.Verdict(ctx, membership.Experiment, api.VerdictOptions{Arm: membership.Arm, EvalSet: evalSet})
	if slices.ContainsFunc(verdict.Runs, func(run api.PairedRun) bool { return run.Campaign == pair[0].Name }) {
		found = &verdict
	}
	_, fatal := verdicts.Obstacle(err)
	return found, fatal
}

// comparePair compares the newest models of any two campaigns.
func comparePair(ctx context.Context, request verdicts.Request, campaign, control string) (*api.Verdict, error) {
	result, err := request.Campaigns(ctx, []verdicts.Pair{{Campaign: campaign, Control: control}})
	if err == nil {
		err = result.Explain(ctx)
	}
	if err != nil {
		return nil, err
	}
	return new(result.Verdict(campaign, control)), nil
}

// describeComparison fills in the run, the verdict and the caveats from b.Comparison.
func (b *Basis) describeComparison(campaign string) {
	verdict := b.Comparison
	b.Run, _ = lists.First(verdict.Runs, func(run api.PairedRun) bool { return run.Campaign == campaign })
	b.Caveats = verdicts.Notes(verdict)
	b.Verdict = verdict.Sentence
	if verdict.Seeds > 1 {
		b.Caveats = append(b.Caveats, "The verdict averages the seeds. All other figures are those of "+campaign+".")
	} else if verdict.Arm != "" { // one seed's sides are named after their campaigns
		figures := strings.TrimPrefix(verdict.Sentence, verdicts.ArmTitle(verdict.Arm))
		b.Verdict = campaign + strings.Replace(figures, verdicts.ControlArm(verdict), b.Run.ControlCampaign, 1)
	}
}

// chooseForCurves returns the best set of a request's models. It prefers the campaign's fixed set to the sets of its
// rounds, because only the same examples show a trend.
func chooseForCurves(ctx context.Context, request verdicts.Request, campaign *arm) (verdicts.Set, error) {
	best, err := request.Choose(ctx)
	isOfRounds := best.Own || best.Name == loop.EvaluationSet(campaign.Name)
	if err != nil || request.EvalSet != "" || !isOfRounds || campaign.config.FixedEvaluation == 0 {
		return best, err
	}

	request.EvalSet = loop.EvaluationSet(loop.FixedCampaign(campaign.Name))
	fixed, err := request.Choose(ctx)
	if err != nil { // the job may not evaluate on it
		_, fatal := verdicts.Obstacle(err)
		return best, fatal
	}
	return fixed, nil
}

// addCurves adds the arms' curves of accuracy by model version to the wanted slices, of which the first is the whole
// space.
//
// If there is no comparison on a set, the control keeps only the points
// that are on the same examples as one of the campaign's.
func (b *Basis) addCurves(ctx context.Context, sql Query, arms []*arm, wanted []SliceAccuracy) error {
	choose := func(points []AccuracyPoint) []AccuracyPoint { return points }
	if b.onlyLatest {
		choose = newestPoint
	}
	campaignCurves, err := accuracy(ctx, sql, arms[0], wanted, b.Exam, b.onlyReal, choose)
	if err != nil {
		return err
	}

	if b.onlyLatest {
		campaignCurves[0] = newestPoint(campaignCurves[0])
		now, _ := last(campaignCurves[0])
		choose = func(points []AccuracyPoint) []AccuracyPoint {
			return lists.Filter(points, func(p AccuracyPoint) bool { return p.Round == now.Round || p.Samples == now.Samples })
		}
	}
	controlCurves := make([][]AccuracyPoint, len(wanted))
	if len(arms) > 1 && !arms[1].isBefore() {
		controlCurves, err = accuracy(ctx, sql, arms[1], wanted, b.controlEvalSet, b.onlyReal, choose)
	}
	if err != nil {
		return err
	}

	// A point's Examples is a fingerprint of the examples that it was measured on.
	overall := campaignCurves[0]
	onOneSet := b.Exam != "" && b.Exam == b.controlEvalSet
	isCompared := b.Comparison != nil && b.Exam == b.ComparedOn
	needsSameExamples := onOneSet && !isCompared // no comparison has checked that the examples pair up
	for i := range wanted {
		wanted[i].Campaign = campaignCurves[i]
		wanted[i].Control = slices.DeleteFunc(controlCurves[i], func(p AccuracyPoint) bool {
			return needsSameExamples &&
				!slices.ContainsFunc(overall, func(q AccuracyPoint) bool { return q.Examples == p.Examples })
		})
	}

	newest, ok := last(overall)
	if ok && isCompared && !strings.HasSuffix(b.Run.Model, "@"+newest.ModelVersion) {
		b.Caveats = append(b.Caveats,
			fmt.Sprintf("The verdict is about %s, the newest sealed version. The accuracy is that of version %s, whose outcomes may be incomplete.",
				b.Run.Model, newest.ModelVersion))
	}

	if len(trend(overall)) < len(overall) {
		b.Caveats = append(b.Caveats,
			"The model versions were evaluated on different examples. A line joins only versions with the same examples; evaluate every version on one fixed set to see a trend.")
	}
	return nil
}

func newestPoint(points []AccuracyPoint) []AccuracyPoint { return points[max(0, len(points)-1):] }

// trend returns the points of a curve that are on the same examples as its last.
func trend(points []AccuracyPoint) []AccuracyPoint {
	newest, _ := last(points)
	return lists.Filter(points, func(p AccuracyPoint) bool { return p.Examples == newest.Examples })
}
