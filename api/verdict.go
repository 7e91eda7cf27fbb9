package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"hone/loop"
	"hone/loop/space"
)

// Verdict compares an arm's models with the control's, paired by seed and by example. Accuracies are fractions.
type Verdict struct {
	Arm         string          `json:"arm,omitempty" example:"hone"`
	Conclusion  string          `json:"conclusion" enum:"better,worse,undecided"`
	Gain        float64         `json:"gain" doc:"The mean over the seeds; positive if the arm is the better one"`
	Interval    [2]float64      `json:"interval" doc:"The 95% confidence interval of the gain. Without has_interval, it spans all possible values"`
	HasInterval bool            `json:"has_interval"`
	EvalSet     string          `json:"eval_set" doc:"The evaluation set; - for outcomes without a set"`
	OwnSets     bool            `json:"own_sets,omitempty" doc:"Set if each model was evaluated on its own campaign's counterpart of eval_set"`
	HeldOut     bool            `json:"held_out"`
	Metric      string          `json:"metric" example:"accuracy" doc:"The compared figure"`
	Direction   space.Direction `json:"direction" doc:"Which of its values are better"`
	Accuracy    float64         `json:"accuracy" doc:"The arm's value of the metric, which may also be a loss"`
	Control     float64         `json:"control_accuracy" doc:"The control's value"`
	Examples    int64           `json:"examples" doc:"0 for a metric of the whole set"`
	Seeds       int             `json:"seeds"`
	Runs        []PairedRun     `json:"runs,omitempty" doc:"The figures of each seed"`
	MoreSeeds   int             `json:"more_seeds,omitempty" doc:"An estimate of the further seeds that decide an undecided comparison"`

	Sentence string   `json:"sentence" doc:"The figures and the conclusion"`
	Scope    string   `json:"scope" doc:"What the interval covers, or why there is none"`
	Outlook  string   `json:"outlook,omitempty" doc:"What would decide an undecided experiment of a project"`
	Findings []string `json:"findings,omitempty" doc:"What to look at"`
	Warnings []string `json:"warnings" doc:"What weakens the comparison"`

	Declared []SliceVerdict `json:"declared,omitempty" doc:"The verdict on accuracy in each risk of the space, and in each slice that the arm pins for evaluation"`

	Changes      []SliceChange `json:"changes,omitempty" doc:"Where the models differ most. These differences are not tested"`
	ChangeMetric string        `json:"change_metric,omitempty" doc:"The figure of the changes; omitted if no slice could be measured"`
	Shifts       []FactorShift `json:"shifts,omitempty" doc:"How the training samples differ"`
	Steering     []Steering    `json:"steering,omitempty" doc:"What steered the arm. If nothing did, a warning says why"`

	Data   *ArmData `json:"data,omitempty" doc:"The arm's training data. Set only together with before"`
	Before *ArmData `json:"before,omitempty" doc:"The control's training data, if it is the arm before. The shifts then compare the arm with its own first round"`
}

// SliceVerdict is a [Verdict] within a slice that was declared before the experiment.
type SliceVerdict struct {
	Slice      string      `json:"slice" example:"light=low"`
	Conclusion string      `json:"conclusion" enum:"better,worse,undecided"`
	Examples   int64       `json:"examples" doc:"The outcomes of one model in the slice. With 0, the other figures are 0 too"`
	Accuracy   float64     `json:"accuracy"`
	Control    float64     `json:"control_accuracy"`
	Interval   *[2]float64 `json:"interval,omitempty" doc:"That of the gain. All slices' intervals hold together with 95% confidence. Omitted with too few seeds or examples"`
}

// ArmData describes the data of an arm's last training. The numbers are means over the seeds, or 0 if a dataset has
// been deleted.
type ArmData struct {
	Dataset    string `json:"dataset" doc:"That of the first seed, NAME@VERSION"`
	Samples    uint64 `json:"samples"`
	FromBefore uint64 `json:"from_before,omitempty" doc:"The samples of before that replace the arm's first ones"`
	Renders    uint64 `json:"renders" doc:"The samples that were generated for the arm, including rejected and replaced ones, and those of a search. 0 for a folder"`
}

// Steering says which rounds of an arm one signal has steered.
type Steering struct {
	Signal   string   `json:"signal" example:"weak_classes" doc:"The name of the signal; docs/reference/steering.md lists them"`
	Rounds   []int    `json:"rounds" doc:"The rounds that it steered in any seed"`
	EvalSets []string `json:"eval_sets,omitempty" doc:"The evaluation sets that it read in the first seed"`
	Sentence string   `json:"sentence"`
}

// SliceChange is a class or level in which an arm's models differ from the control's. Its values are means over seeds.
type SliceChange struct {
	Slice    string  `json:"slice" doc:"FACTOR=LEVEL, or label=CLASS"`
	Value    float64 `json:"value"`
	Control  float64 `json:"control"`
	Gain     float64 `json:"gain"`
	Agreeing int     `json:"agreeing_seeds" doc:"The seeds whose gain has the same sign"`
	Seeds    int     `json:"seeds"`
}

// FactorShift compares a factor's distribution in the training samples of an arm and of the control.
type FactorShift struct {
	Factor   string        `json:"factor"`
	Distance float64       `json:"distance" doc:"The share of the samples that would have to change their level to make both equal"`
	Levels   []LevelShares `json:"levels" doc:"The levels that moved most, in the space's order"`
}

// LevelShares has a level's share of the control's samples, and of the arm's.
type LevelShares struct {
	Level   string  `json:"level"`
	Control float64 `json:"control"`
	Share   float64 `json:"share"`
}

// VerdictOptions selects a verdict of an experiment.
type VerdictOptions struct {
	Arm     string `query:"arm" example:"hone" doc:"Default: the first arm after the control"`
	EvalSet string `query:"eval_set" example:"test" doc:"NAME or NAME@VERSION. Default: a set that all models were evaluated on, held out if possible"`
	Seeds   int    `query:"seeds" minimum:"0" doc:"Compare only the first seeds; a warning then says so. Default: all that are finished"`
}

// Verdict compares an arm of an experiment with its control. If they cannot be compared, the error is a [*loop.Error]
// with the cause and a remedy.
func (c *Client) Verdict(ctx context.Context, experiment string, o VerdictOptions) (Verdict, error) {
	query := Selection{}.query("arm", o.Arm, "eval_set", o.EvalSet, "seeds", strconv.Itoa(o.Seeds))
	verdict, err := get[Verdict](ctx, c, v1Path("experiments", experiment, "verdict"), query)

	p, isProblem := errors.AsType[*Problem](err)
	if isProblem && p.Status == http.StatusUnprocessableEntity && len(p.Errors) == 1 {
		err = &loop.Error{Field: p.Errors[0].Location, Problem: p.Detail, Remedy: p.Errors[0].Message}
	}
	return verdict, err
}
