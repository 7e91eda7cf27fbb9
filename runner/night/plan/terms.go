package plan

import "hone/api"

// Settings are the keys of the project that tonight's decisions depend on.
type Settings struct {
	Task Task
	// Ask is the number of labels that a night asks for, on average.
	Ask int
	// Encoder is the key encoder.
	Encoder string
	// LabelStudio is the address of the project in which people label, or "".
	LabelStudio string
	// Keep is the number of nights whose samples are trained on.
	Keep int
	// ClassFactor is the factor whose levels are the classes, or "".
	ClassFactor string
	// Spell returns the class that a name stands for. The decisions compare classes exactly, so each name from an answer,
	// a model or the server is spelled first.
	Spell func(name string) string
	// Space identifies the project's space together with the key camera.
	Space string

	// HasPhotographs, HasPredict and HasOnPromotion are set if the project has those keys.
	HasPhotographs, HasPredict, HasOnPromotion bool
	// IsScored is set if people's answers measure the models, and HasTeacher if a teacher may guess further answers.
	IsScored, HasTeacher bool
	// FitsCamera is set by the key camera. SpaceHasCamera is set if the project's space has a camera's factors already.
	FitsCamera, SpaceHasCamera bool
	NeedsApproval              bool
}

// Terms let any copy of the project continue its loop. The server stores them as JSON, with each entry of the history.
type Terms struct {
	// Runner identifies the copy of the project that has begun the last night.
	Runner string `json:"runner"`
	// Launch has the datasets of the experiment's chosen model, on which every night trains too.
	Launch []string `json:"launch,omitempty"`
	// Experiment is that model's figure on the fixed set, or nil. The loop's first model must not be worse.
	Experiment *api.ModelFigure `json:"experiment,omitempty"`

	// Space is the [Settings].Space from which the loop's space is derived. PlainVersion is the version of the loop's
	// space that has no camera.
	Space        string `json:"space,omitempty"`
	PlainVersion int    `json:"plain_version,omitempty"`
	NeedsCamera  bool   `json:"needs_camera,omitempty"`

	// Campaigns has the campaigns whose samples are still trained on. The last one generates, and CampaignCount is its
	// number.
	Campaigns     []Campaign `json:"campaigns,omitempty"`
	CampaignCount int        `json:"campaign_count,omitempty"`
	// Predecessor is the dataset version with whose distribution the last campaign begins, if their spaces allow that.
	Predecessor string `json:"predecessor,omitempty"`
	// Spent is what the last campaign had used before the last night's round.
	Spent Spending `json:"spent"`

	// Tests identifies the evaluation data, and TestVersion counts their editions.
	Tests       string `json:"tests,omitempty"`
	TestVersion int    `json:"test_version,omitempty"`
	// IsMeasured is set if the command predict gives that edition's results on the fixed set.
	IsMeasured bool `json:"measured,omitempty"`
	// Measurement identifies the model in production, and the command predict that has given its figure.
	Measurement string `json:"measurement,omitempty"`
	// PhotographAlerts has the IDs of the alerts on the photographs that were open on the last night.
	PhotographAlerts []string `json:"photograph_alerts,omitempty"`
}

// Campaign is a campaign of a loop. An edit of the generator or of a document begins another.
type Campaign struct {
	Name string `json:"name"`
	// Design identifies its documents, and LastNight is the number of the last night that has used it.
	Design    string `json:"design"`
	LastNight int    `json:"last_night"`
}

// Spending is what a campaign has used so far.
type Spending struct {
	Samples        uint64
	Seconds, Money float64
}
