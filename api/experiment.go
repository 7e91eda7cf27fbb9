package api

import (
	"context"

	"hone/loop/evidence"
)

// Experiment is the response to GET /v1/experiments/NAME. It compares campaigns that differ only in their policy, in
// the generator settings of their training samples, or in the factors that these hold fixed.
type Experiment struct {
	Experiment string             `json:"experiment" example:"shapes-first"`
	Arms       []ExperimentArm    `json:"arms" doc:"The first seed's campaigns, control first"`
	Summary    *ExperimentSummary `json:"summary,omitempty"`
	Verdicts   []Verdict          `json:"verdicts,omitempty" doc:"The comparison of each arm with the control, over all finished seeds"`
	Obstacles  []string           `json:"obstacles,omitempty" doc:"Why an arm is missing from verdicts"`
	Uneven     []string           `json:"uneven,omitempty" doc:"Other differences between the arms, which confound the comparison"`
	Notes      []string           `json:"notes,omitempty" doc:"The scope and the caveats of the comparisons in arms, and why any is missing"`
}

// ExperimentArm is one campaign of an experiment, with the models that it learns from.
type ExperimentArm struct {
	Arm       string            `json:"arm" example:"control"`
	Campaign  string            `json:"campaign" example:"shapes-first.control"`
	Policy    string            `json:"policy" doc:"NAME@VERSION"`
	Differs   []string          `json:"differs,omitempty" doc:"The settings and held factors that the arm has and the control lacks" example:"[\"fidelity=final for train\"]"`
	Cost      Cost              `json:"cost" doc:"All that the arm has spent, including evaluation samples, loading and lost work"`
	Training  Cost              `json:"training_cost" doc:"The part of cost that went into training samples, including rejected attempts"`
	State     string            `json:"state" enum:"running,paused,done,done_short,closed"`
	Round     int               `json:"round" doc:"The latest round"`
	Requested uint64            `json:"requested"`
	Committed uint64            `json:"committed"`
	Rejected  uint64            `json:"rejected"`
	Boosted   float64           `json:"boosted" doc:"The share of the latest round that goes to boosted slices"`
	Models    []ExperimentModel `json:"models"`
}

// ExperimentModel is the performance of a model line's newest sealed version on a task. Fails and Yield are both
// failure rates, on different examples: Fails on those that resemble deployment, and Yield on those that the arm chose.
type ExperimentModel struct {
	Model      string             `json:"model" doc:"LINE@VERSION" example:"detector.control@7"`
	Task       string             `json:"task,omitempty"`
	Metric     string             `json:"metric,omitempty" doc:"The metric whose threshold defines a failure. If omitted, the posted correct column does"`
	EvalSet    string             `json:"eval_set,omitempty" doc:"The evaluation set of fails, accuracy and difference; - for outcomes without a set"`
	HeldOut    bool               `json:"held_out,omitempty" doc:"True if the set is not training data, and no decision has used it"`
	Verdict    string             `json:"verdict,omitempty" doc:"The comparison of this one model with the control's, as a sentence. With several seeds, see the experiment's verdicts"`
	Rows       int64              `json:"rows" doc:"The number of outcomes that fails is computed from"`
	Fails      *evidence.Interval `json:"fails,omitempty" doc:"The failure rate on examples drawn from the target distribution"`
	Accuracy   *evidence.Interval `json:"accuracy,omitempty" doc:"1 minus fails"`
	Difference *evidence.Interval `json:"difference,omitempty" doc:"The model's failure rate minus that of the control's model. The interval is about these two models, and leaves out the variation between training runs. Omitted if they were evaluated on different examples"`
	Paired     int64              `json:"paired,omitempty" doc:"The number of outcomes paired by example for the difference; 0 if the models were evaluated on different examples"`
	Yield      *evidence.Interval `json:"yield,omitempty" doc:"The failure rate on examples that were drawn from the arm's own mixture"`
}

// Experiment compares the arms of an experiment on an evaluation set. If that is "", the server chooses one.
func (c *Client) Experiment(ctx context.Context, name, evalSet string) (Experiment, error) {
	return get[Experiment](ctx, c, v1Path("experiments", name), Selection{}.query("eval_set", evalSet))
}

// The states of an experiment. The program that trains its models reports the first four. Without such a program, an
// experiment is unfinished until it is done.
const (
	ExperimentRunning     = "running"
	ExperimentInterrupted = "interrupted"
	ExperimentFailed      = "failed"
	ExperimentDone        = "done"
	ExperimentUnfinished  = "unfinished"
)

// ExperimentPlan is the body of POST /v1/experiments.
type ExperimentPlan struct {
	Experiment string   `json:"experiment" maxLength:"63" example:"signs-2"`
	Project    string   `json:"project,omitempty" maxLength:"63" example:"signs" doc:"The name that the runs of one project share"`
	Owner      string   `json:"owner,omitempty" maxLength:"256" doc:"Default: the token's first owner"`
	Space      string   `json:"space" maxLength:"63" example:"signs"`
	Arms       []string `json:"arms" maxItems:"64" example:"[\"control\",\"hone\"]"`
	Seeds      int      `json:"seeds" minimum:"1" maximum:"100" doc:"The planned number of seeds"`
	State      string   `json:"state,omitempty" enum:"running,interrupted,failed,done" doc:"Set by a program that trains the models. It must repeat running at least once a minute"`

	Training ExperimentTraining `json:"training,omitzero" required:"false"`
	Terms    *ExperimentTerms   `json:"terms,omitempty" doc:"Replaces the stored terms"`
}

// ExperimentTerms let any machine continue an experiment of hone run, or export data as its trainings had them.
type ExperimentTerms struct {
	ID           string            `json:"id,omitempty" maxLength:"63" doc:"Tells apart experiments that want the same name. Omitted if no terms are stored"`
	Runner       string            `json:"runner,omitempty" maxLength:"63" doc:"The copy of the project that ran last. Another can take over only while the experiment is not running, and with a higher run"`
	Run          int               `json:"run,omitempty" minimum:"0" doc:"The number of runs so far"`
	SpaceVersion int               `json:"space_version,omitempty" minimum:"0" doc:"The version of the space from which all seeds draw"`
	Sources      map[string]string `json:"sources,omitempty" doc:"The digests of the project's files and folders"`
	History      string            `json:"history,omitempty" doc:"What else hone run needs to continue. Its format is not public"`
	Format       string            `json:"format,omitempty" example:"yolo" doc:"The layout of the training data"`
	Classes      []NumberedClass   `json:"classes,omitempty" doc:"The classes of the training data"`
}

// NumberedClass is a class, with the number by which a model knows it.
type NumberedClass struct {
	Number    int      `json:"number"`
	Name      string   `json:"name"`
	Keypoints []string `json:"keypoints,omitempty"`
}

// ExperimentTerms returns the terms of an experiment. They are zero unless hone run has stored them.
func (c *Client) ExperimentTerms(ctx context.Context, name string) (ExperimentTerms, error) {
	return get[ExperimentTerms](ctx, c, v1Path("experiments", name, "terms"), nil)
}

// ExperimentTraining says what an experiment's models depend on besides their samples. Only the program that trains
// them knows that.
type ExperimentTraining struct {
	ReadsArm      bool    `json:"reads_arm,omitempty" doc:"The job can treat the arms differently"`
	ChoosesLabels bool    `json:"chooses_labels,omitempty" doc:"The job chooses real examples to label"`
	Labels        int     `json:"labels,omitempty" minimum:"0" doc:"The labelled real examples that all arms share"`
	LabelShare    float64 `json:"label_share,omitempty" minimum:"0" maximum:"1" doc:"Their share of the training data"`
	Before        string  `json:"before,omitempty" enum:"command,folder" doc:"The source of the data that the team had before. If set, the control is the arm before, which trains on them"`
	CameraRenders uint64  `json:"camera_renders,omitempty" doc:"With before, the renders on which the camera of all seeds was fitted"`
}

// ExperimentSummary is an entry in the list of experiments.
type ExperimentSummary struct {
	Experiment string       `json:"experiment" example:"signs-2"`
	Project    string       `json:"project,omitempty" example:"signs"`
	Owner      string       `json:"owner,omitempty"`
	Space      string       `json:"space"`
	Arms       []string     `json:"arms" doc:"The control is the first"`
	Seeds      int          `json:"seeds" doc:"The planned number of seeds"`
	Criterion  string       `json:"criterion" example:"accuracy" doc:"The figure by which models are compared"`
	State      string       `json:"state" enum:"running,interrupted,failed,done,unfinished"`
	Comparing  bool         `json:"comparing,omitempty" doc:"Set while the figures of new models are being computed"`
	Results    []ArmSummary `json:"results" doc:"One for each arm but the control"`
	Samples    uint64       `json:"samples" doc:"The training samples of all arms and seeds"`
	Trainings  int          `json:"trainings" doc:"The number of sealed model versions"`
	Cost       Cost         `json:"cost" doc:"The cost of generating"`
	CreatedAt  string       `json:"created_at" format:"date-time"`

	Training ExperimentTraining `json:"training,omitzero" required:"false"`
}

// ArmSummary says how an arm differs from the control, and has the main figures of its [Verdict].
type ArmSummary struct {
	Arm        string      `json:"arm" example:"hone"`
	Differs    []string    `json:"differs,omitempty" example:"[\"policy bolder@1\"]"`
	Conclusion string      `json:"conclusion,omitempty" enum:"better,worse,undecided" doc:"Omitted until the experiment is done"`
	Seeds      int         `json:"seeds" doc:"The number of compared seeds. If it is 0, there are no figures"`
	Value      float64     `json:"value"`
	Control    float64     `json:"control_value"`
	Gain       float64     `json:"gain" doc:"Positive if the arm is the better one"`
	Interval   *[2]float64 `json:"interval,omitempty" doc:"The 95% confidence interval of the gain"`
	EvalSet    string      `json:"eval_set,omitempty"`
	HeldOut    bool        `json:"held_out,omitempty"`
}

// ExperimentList is the response to GET /v1/experiments.
type ExperimentList struct {
	Experiments []ExperimentSummary `json:"experiments"`
	Total       int                 `json:"total" doc:"The number of matching experiments on all pages"`
}

// Membership is a campaign's place in an experiment.
type Membership struct {
	Experiment  string `json:"experiment"`
	Arm         string `json:"arm"`
	Counterpart string `json:"counterpart,omitempty" doc:"The control of the same seed or, for a control, the campaign of the first other arm"`
	ControlArm  string `json:"control_arm,omitempty" example:"before" doc:"The experiment's control, unless that is the arm control"`
}

// PutExperiment creates an experiment, or adds arms and seeds to it, and sets its state.
func (c *Client) PutExperiment(ctx context.Context, plan ExperimentPlan) error {
	_, err := postJSON[ExperimentPlan](ctx, c, v1Path("experiments"), plan)
	return err
}

// Experiments returns a page of the experiments, by default the newest first.
func (c *Client) Experiments(ctx context.Context, q ListQuery) (ExperimentList, error) {
	return get[ExperimentList](ctx, c, v1Path("experiments"), q.values())
}
