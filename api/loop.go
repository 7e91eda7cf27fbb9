package api

import (
	"context"
	"fmt"
)

// The states of a [Night].
const (
	NightRunning  = "running"
	NightFailed   = "failed"
	NightPromoted = "promoted"
	NightRefused  = "refused"
	NightWaiting  = "waiting"
)

// The actions of a [LoopEntry]. People take the first four, and the loop itself may take the first two.
// The last two say whether the folder production
// and the command on_promotion have got the model.
const (
	LoopPromote      = "promote"
	LoopRollback     = "rollback"
	LoopHold         = "hold"
	LoopRelease      = "release"
	LoopDeployed     = "deployed"
	LoopDeployFailed = "deploy_failed"
)

// Night is one day's execution of hone night. It names no example.
type Night struct {
	Day    string `json:"day" format:"date"`
	Number int    `json:"number" minimum:"1"`
	State  string `json:"state" enum:"running,failed,promoted,refused,waiting" doc:"waiting: a person must promote the model"`
	Reason string `json:"reason,omitempty" doc:"Why the night has that state, as a clause"`
	Edit   string `json:"edit,omitempty" doc:"A file of the project that has changed since the previous night"`
	// UnknownModel outranks the history's own model in production, until a person promotes one.
	UnknownModel string `json:"unknown_model,omitempty" doc:"The folder of the model in production, if the history lacks that model"`
	// Replays is part of the model's version, because the results of an earlier model stay sealed.
	Replays int `json:"replays,omitempty" minimum:"0" doc:"How often a person has had the night run again after its decision"`

	Photographs *NightPhotographs `json:"photographs,omitempty" doc:"Omitted if the loop has no folder of photographs"`
	Round       string            `json:"round,omitempty" example:"signs-nightly-1@7" doc:"The dataset version with the night's samples"`
	Model       *NightModel       `json:"model,omitempty"`
	Figures     []ModelFigure     `json:"figures,omitempty" doc:"Those of the night's model, and of earlier ones that it has measured"`
	Comparisons []NightComparison `json:"comparisons,omitempty" doc:"The evidence of the decision"`
	Challengers []Challenger      `json:"challengers,omitempty" doc:"The earlier models that people's answers compare with production"`
	Teacher     *NightTeacher     `json:"teacher,omitempty" doc:"Omitted unless the night has photographs and a classifier with predict"`

	Generated       uint64  `json:"generated,omitempty" doc:"The new samples"`
	Cost            Cost    `json:"cost,omitzero" required:"false" doc:"The cost of generating them"`
	TrainingSeconds float64 `json:"training_seconds,omitempty"`
	Seconds         float64 `json:"seconds,omitempty" doc:"The elapsed time of all attempts that were not killed"`
}

// Version returns the version of the night's model, such as 2026-12-01, or 2026-12-01.2 for that of the first replay.
func (n *Night) Version() string {
	if n.Replays == 0 {
		return n.Day
	}
	return fmt.Sprintf("%s.%d", n.Day, n.Replays+1)
}

// NightPhotographs says what a night did with the camera's photographs.
type NightPhotographs struct {
	Dataset       string `json:"dataset,omitempty" doc:"Their dataset version. Omitted if there were no new ones"`
	Imported      int64  `json:"imported"`
	Changed       bool   `json:"changed,omitempty" doc:"They are unlike those of the earlier nights"`
	FitsCamera    bool   `json:"fits_camera,omitempty" doc:"The camera was fitted to them"`
	AskedLabels   int    `json:"asked_labels,omitempty"`
	Budget        int    `json:"budget,omitempty" doc:"The key ask. Later nights repay the labels that a night has asked for beyond it"`
	CanMeasure    bool   `json:"can_measure,omitempty" doc:"The project has the command predict"`
	Answers       int    `json:"answers,omitempty" doc:"The answers for recent photographs that measure production"`
	NeededAnswers int    `json:"needed_answers,omitempty" doc:"The answers that a figure needs. Omitted if no answer can measure the models"`
	LastAnswered  string `json:"last_answered,omitempty" format:"date" doc:"The day of the newest photograph with an answer"`

	DarkSites   []DarkSite `json:"dark_sites,omitempty"`
	LabelStudio string     `json:"label_studio,omitempty" maxLength:"2048" doc:"The address of the project in which people label them"`
	// LabelStudioFailed omits the cause, which the night's log has: any viewer may read the history.
	LabelStudioFailed bool `json:"label_studio_failed,omitempty" doc:"The night could not use Label Studio"`
}

// DarkSite is a site in the camera's folder whose photographs have stopped, or have lost their brightness.
type DarkSite struct {
	CapturedBy string `json:"captured_by" maxLength:"1024" doc:"The name of its folder"`
	Since      string `json:"since" format:"date" doc:"The first such night"`
	IsDim      bool   `json:"dim,omitempty" doc:"It still sends photographs"`
}

// Lead is a model's accuracy or mAP50 minus that of the models in production, on people's weighted answers.
type Lead struct {
	Value    float64    `json:"value"`
	Interval [2]float64 `json:"interval" doc:"The 95% confidence interval"`
	Answers  int        `json:"answers"`
}

// Challenger is a model outside production that has not trained on the newest answers.
type Challenger struct {
	Model string `json:"model"`
	Lead  *Lead  `json:"lead,omitempty" doc:"Omitted while there are too few answers"`
}

// NightTeacher describes the regression that guesses the classes of unlabelled photographs.
type NightTeacher struct {
	Encoder string `json:"encoder,omitempty" doc:"The key encoder, or: edge descriptor. Omitted if there is no teacher"`
	IsOn    bool   `json:"on" doc:"The night's model has trained on its guesses"`
	Lead    *Lead  `json:"lead,omitempty" doc:"Omitted while there are too few answers"`
}

// NightModel is a trained model. Hone does not store its files.
type NightModel struct {
	Name      string   `json:"name" example:"signs-nightly@2026-12-01"`
	Path      string   `json:"path" doc:"Its file or folder, within the project"`
	SHA256    string   `json:"sha256" doc:"The digest of the file or, for a folder, of the list of its files' digests and names"`
	TrainedOn []string `json:"trained_on" doc:"Dataset versions"`
	Samples   int      `json:"samples"`
	Labels    int      `json:"labels" doc:"The labelled real examples among its training data"`
	Guesses   int      `json:"guesses,omitempty" doc:"The unlabelled photographs among its training data, under the teacher's classes"`

	Companions  map[string]string `json:"companions,omitempty" doc:"The digests of the further files that belong to a model file, by name"`
	StartedFrom string            `json:"started_from,omitempty" doc:"The model that the training command has got as {production}"`
	Threshold   *float64          `json:"threshold,omitempty" doc:"For a detector: the score from which its boxes have the best F1 on the fixed set"`
}

// ModelFigure is a model's result on one evaluation set, or that of the models in production on some days' photographs.
type ModelFigure struct {
	Model         string      `json:"model"`
	EvalSet       string      `json:"eval_set"`
	Random        bool        `json:"random,omitempty" doc:"The figure is from the answers for randomly drawn photographs, and not from the fixed set"`
	Measured      bool        `json:"measured,omitempty" doc:"The command predict has applied the model's file. Otherwise the trainer has reported the figure"`
	Metric        string      `json:"metric,omitempty" doc:"Omitted for accuracy"`
	LowerIsBetter bool        `json:"lower_is_better,omitempty"`
	Value         float64     `json:"value"`
	Interval      *[2]float64 `json:"interval,omitempty" doc:"The 95% confidence interval of an accuracy or an mAP50"`
	Examples      int64       `json:"examples" doc:"0 if the trainer reports only totals"`

	FirstDay  string  `json:"first_day,omitempty" format:"date" doc:"With random: the first day of the photographs"`
	LastDay   string  `json:"last_day,omitempty" format:"date"`
	None      float64 `json:"none,omitempty" doc:"With random: the share of the photographs that show none of the classes. They count as failures"`
	Corrected int     `json:"corrected,omitempty" doc:"With random: the answers that began as a model's boxes, and so may flatter it"`
}

// NightComparison compares a night's model with an earlier one, in one measure on one set.
type NightComparison struct {
	Against      string   `json:"against" doc:"The earlier model"`
	EvalSet      string   `json:"eval_set"`
	Metric       string   `json:"metric,omitempty" doc:"Omitted for accuracy"`
	Examples     int64    `json:"examples"`
	Old          float64  `json:"old"`
	New          float64  `json:"new"`
	Worse        []string `json:"worse,omitempty" doc:"The first slices with a significant loss"`
	IsTolerated  bool     `json:"tolerated,omitempty" doc:"The losses are moderate, and are left to the answers to judge"`
	WorstSlice   string   `json:"worst_slice,omitempty" doc:"The largest of these losses, with its figures"`
	PossibleLoss float64  `json:"possible_loss" doc:"The largest overall loss that could have gone unseen"`
}

// LoopEntry is an entry in the history of a nightly loop: a night, or an action.
type LoopEntry struct {
	Night       *Night `json:"night,omitempty" doc:"It replaces an earlier entry of the same day"`
	Action      string `json:"action,omitempty" enum:"promote,rollback,hold,release,deployed,deploy_failed"`
	Model       string `json:"model,omitempty" doc:"The model that the action puts into production, or has deployed"`
	IsAutomatic bool   `json:"automatic,omitempty" doc:"The loop has taken the action, because of people's answers"`
	IsRemote    bool   `json:"remote,omitempty" doc:"The action was taken outside the project's folder, so the next command there deploys its model"`
	At          string `json:"at,omitempty" format:"date-time" doc:"Set by the server"`
	Steer

	// A history of 0.8 records no successful deployment unless the project has on_promotion, and so lacks these fields.
	IsPending    bool `json:"pending,omitempty" doc:"The promoted or restored model is in production only after an entry deployed"`
	IsFolderOnly bool `json:"folder_only,omitempty" doc:"The deployment has not run on_promotion"`
}

// LoopChange is the body of POST /v1/loops/NAME.
type LoopChange struct {
	Revision int `json:"revision" minimum:"0" doc:"The loop's present revision; 0 creates the loop"`
	LoopEntry
	Terms string `json:"terms,omitempty" doc:"Replaces the stored terms"`
}

// LoopSummary describes a nightly loop today. The loop, its space and its model line have the same name.
type LoopSummary struct {
	Name       string       `json:"name" example:"signs-nightly"`
	Production *NightModel  `json:"production,omitempty" doc:"The model that was last deployed"`
	Undeployed *NightModel  `json:"undeployed,omitempty" doc:"The promoted or restored model, while its deployment is due or has failed"`
	Figure     *ModelFigure `json:"figure,omitempty" doc:"Production's result on recent photographs, or else that model's result on the fixed set"`
	Last       *Night       `json:"last_night,omitempty"`
	Labels     LoopLabels   `json:"labels,omitzero" required:"false"`
	// AwaitsDeployment is set after a [LoopEntry] with IsRemote.
	AwaitsDeployment bool `json:"awaits_deployment,omitempty" doc:"No command in the project's folder has tried to deploy the model of a remote action"`

	Why      string     `json:"why" doc:"Which model is in production, and why"`
	Quality  string     `json:"quality" doc:"How good it is"`
	Training string     `json:"training" doc:"What it was trained on"`
	Teacher  string     `json:"teacher,omitempty" doc:"Whether the last night has used guesses, and how good the teacher is"`
	Decision string     `json:"decision,omitempty" doc:"What has become of the last night and its model"`
	Cost     string     `json:"cost" doc:"What the last night has cost"`
	Steps    []LoopStep `json:"steps" doc:"What a person should do"`
}

// LoopLabels counts the photographs of all nights and audits for which a loop has asked for a label. Erased ones do not count.
type LoopLabels struct {
	Asked    int `json:"asked"`
	Answered int `json:"answered"`
	Open     int `json:"open" doc:"Those without an answer whose request has not expired"`
}

// LoopStep is something that a person should do.
type LoopStep struct {
	Summary string `json:"summary"`
	Command string `json:"command,omitempty"`
	Alert   string `json:"alert,omitempty" doc:"The ID of its alert, if it has one"`
	Request string `json:"label_request,omitempty" doc:"The request that awaits labels, if that is the step"`
}

// Loop is the response to GET /v1/loops/NAME.
type Loop struct {
	LoopSummary
	Revision int         `json:"revision"`
	Entries  []LoopEntry `json:"entries" doc:"Oldest first"`
	Terms    string      `json:"terms,omitempty" doc:"What else hone night needs to continue. Its format is not public"`
}

// LoopList is the response to GET /v1/loops, sorted by name.
type LoopList struct {
	Loops []LoopSummary `json:"loops"`
}

// LoopRevision is the result of a [LoopChange].
type LoopRevision struct {
	Revision int `json:"revision"`
}

// Loops describes the nightly loops.
func (c *Client) Loops(ctx context.Context) ([]LoopSummary, error) {
	list, err := get[LoopList](ctx, c, "/v1/loops", nil)
	return list.Loops, err
}

// Loop returns a nightly loop with its history.
func (c *Client) Loop(ctx context.Context, name string) (Loop, error) {
	return get[Loop](ctx, c, v1Path("loops", name), nil)
}

// ChangeLoop adds an entry to a loop's history. If the loop has another revision, the error wraps loop.ErrConflict.
func (c *Client) ChangeLoop(ctx context.Context, name string, change LoopChange) (LoopRevision, error) {
	return postJSON[LoopRevision](ctx, c, v1Path("loops", name), change)
}
