package steps

import (
	"context"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/runner/night/plan"
)

// World is all that a night reads and changes. Every call may be repeated.
type World struct {
	Server      Server
	Project     Project
	Camera      Camera
	Generator   Generator
	Photographs Photographs
	Labels      Labels
	Trainer     Trainer
	Evaluator   Evaluator
	Production  Production

	Now   func() time.Time
	Warnf func(format string, args ...any)
	// IsInterrupted reports whether a person has stopped the command.
	IsInterrupted func() bool
}

// Server stores the loop's history.
type Server interface {
	Loop(ctx context.Context, name string) (api.Loop, error)
	ChangeLoop(ctx context.Context, name string, change api.LoopChange) (api.LoopRevision, error)
}

// Project is this copy of the user's project.
type Project interface {
	// Identify returns the ID of this copy, and a file that has changed since its last night, or "".
	Identify() (runner, edit string, _ error)
	// Forget deletes what this copy knows of another history.
	Forget() error
	// SetUp runs the setup command, unless it has run on the project's present files.
	SetUp(ctx context.Context) error
	// ReadData reads the project's own labelled data.
	ReadData(ctx context.Context) (*plan.FixedSet, error)
}

// Camera is the folder of photographs, and their dataset on the server.
type Camera interface {
	// HasImported reports whether this copy of the project has imported photographs for a day's night.
	HasImported(day string) (bool, error)
	// Import imports the photographs that no night has seen. With isRequired, it fails if the dataset stays empty.
	Import(ctx context.Context, day string, isRequired bool) error
	// Latest returns the newest version of the dataset, which is zero if there is none.
	Latest(ctx context.Context) (api.Dataset, error)
	// DarkSites returns the sites in the folder that were dark at the last import.
	DarkSites() []api.DarkSite
	// Alerts returns the IDs of the open alerts on the photographs.
	Alerts(ctx context.Context) ([]string, error)
}

// Launch is what a new loop takes from the project's experiment. It is zero without one.
type Launch struct {
	// Datasets are those of the experiment's chosen model.
	Datasets []string
	// Figure is that model's on the fixed set, or nil.
	Figure *api.ModelFigure
	// Space is the document of that arm's space, with its camera, and Round is the arm's last dataset version. Both are
	// empty if the project's space has changed since.
	Space []byte
	Round string
}

// Generator has the loop's space, its campaigns, and the worker.
type Generator interface {
	FindLaunch(ctx context.Context) (Launch, error)
	// StoreSpace stores a document as the next version of the loop's space. nil stands for the project's own.
	StoreSpace(ctx context.Context, document []byte) (version int, _ error)
	// Start starts the worker, which the methods below need. design identifies the generator and the documents.
	Start(ctx context.Context) (design string, stop func(), _ error)
	// Find returns a campaign, which is zero if the server lacks it. A deleted campaign is not usable, and neither is one
	// that may accept broken files.
	Find(ctx context.Context, name string) (c api.Campaign, isUsable bool, _ error)
	Close(ctx context.Context, name string) error
	// HasLeftRanges reports whether a campaign's last round has found the photographs outside the camera's ranges.
	HasLeftRanges(ctx context.Context, c *api.Campaign) (bool, error)
	// FitCamera adds a camera to a version of the space. It reports false if the photographs allow no fit.
	FitCamera(ctx context.Context, night *api.Night, spaceVersion int) (bool, error)
	// Generate completes a round of the terms' last campaign, and returns that campaign. before is its state so far.
	Generate(ctx context.Context, terms plan.Terms, before *api.Campaign, round int) (api.Campaign, error)
}

// Model is a night's model.
type Model struct {
	Night *api.Night
	// Classes has the classes by the numbers that this model uses.
	Classes map[int]string
}

// Photographs has this project's copies of the imported photographs, and their log.
type Photographs interface {
	// List returns the distinct photographs that a night has imported, unless they were erased or have expired. known has
	// those of an earlier call.
	List(ctx context.Context, night *api.Night, known plan.Log) (plan.Log, error)
	// FetchLabelled and FetchRecent each make a folder hold exactly some photographs. They set the photographs' Path,
	// Content and Side. FetchLabelled also sets their Answer.
	FetchLabelled(ctx context.Context, photographs []*plan.Photograph) error
	FetchRecent(ctx context.Context, photographs []*plan.Photograph) error
	// WithoutTestImages returns those of some fetched photographs that are no copies of the evaluation data.
	WithoutTestImages(ctx context.Context, photographs []*plan.Photograph) ([]*plan.Photograph, error)
	ReadLog() (plan.Log, error)
	SaveLog(log plan.Log) error
}

// Answers are the labels so far.
type Answers struct {
	// Datasets are the versions that have the Rows.
	Datasets []string
	Rows     []api.Row
	// Open has the examples that await an answer.
	Open []string
	// IsIncomplete is set if Label Studio has failed, and may have further answers.
	IsIncomplete bool
}

// Labels is the queue in which people label photographs.
type Labels interface {
	// Collect sends the server the labels that people have given by sorting files.
	Collect(ctx context.Context) error
	Answers(ctx context.Context) (Answers, error)
	// Ask adds a request for photographs of one night to the queue, unless it has one of that name. It offers a model's
	// classes, and each photograph's Draft. It returns the size of a stored request even with an error.
	Ask(ctx context.Context, name string, photographs plan.Log, model Model) (asked int, _ error)
}

// Training describes the training of a night's model.
type Training struct {
	Night *api.Night
	// Production is the night of the model in production, or nil.
	Production *api.Night
	// Datasets has the samples besides those of the night's round.
	Datasets []string
	// Labels are from the dataset versions Answers.
	Labels  []*plan.Photograph
	Answers []string
	// OnBeliefs, if set, takes the teacher's beliefs about Unlabelled, and returns the photographs to train on by their Guess.
	Unlabelled plan.Log
	OnBeliefs  func(*plan.Beliefs) (plan.Log, error)
	// Edition numbers the evaluation data.
	Edition int
	// OnTrained names the model, and records it before it is sealed. It returns the number of results that it has posted.
	OnTrained func(model *api.NightModel, classes map[int]string, took time.Duration) (examples int64, _ error)
}

// Trainer runs the training command.
type Trainer interface {
	// IsSealed reports whether the server has all results of a night's training.
	IsSealed(ctx context.Context, night *api.Night) (bool, error)
	// Train does not repeat a command that has succeeded on the same data.
	Train(ctx context.Context, t *Training) error
}

// Evaluator runs the command predict, and reads the results from the server.
type Evaluator interface {
	// Edition returns the evaluation set that has an edition of the fixed set.
	Edition(ctx context.Context, number int) string
	// OnFixedSet posts a model's results on an edition of the fixed set, and returns their number.
	OnFixedSet(ctx context.Context, model Model, edition int) (examples int64, _ error)
	// Detections returns a detector's results on each image of that edition, for which it may have to apply the model again.
	// It returns nil for another kind of model, and if predict does not measure the models.
	Detections(ctx context.Context, model Model, edition int) (*plan.Detections, error)
	// Predict applies a model to some fetched photographs.
	Predict(ctx context.Context, model Model, photographs plan.Log) (map[*plan.Photograph]plan.Prediction, error)
	// IsTrainedOn reports whether the training data of a night's model have examples of an evaluation set.
	IsTrainedOn(ctx context.Context, night *api.Night, evalSet string) (bool, error)
	// Figures returns the figure of a night's model on an evaluation set, if it has one.
	Figures(ctx context.Context, night *api.Night, evalSet string) ([]api.ModelFigure, error)
	// Compare applies the deployment gate to an earlier model and a new one.
	Compare(ctx context.Context, models [2]string, scope verdicts.Scope) (*verdicts.Gate, error)
}

// Production has the copies of the models, and the folder production.
type Production interface {
	// SaveClasses keeps the classes of a night's model, for as long as the model is kept.
	SaveClasses(model Model) error
	// Model returns a night's model with its classes, which are nil if they are unknown.
	Model(night *api.Night) (Model, error)
	// Inspect compares the folder hone-results with the nights of a history. Unless this copy of the project has run the
	// last of them, it also checks the models' digests.
	Inspect(nights []*api.Night, isOwnHistory bool) (plan.Results, error)
	// Accept gives the model in the folder production a place of its own, where no night replaces or deletes it.
	Accept() error
	// Keep makes a durable copy of a night's model, unless there is one.
	Keep(night *api.Night) error
	// Publish makes the folder production have a night's model.
	Publish(night *api.Night) error
	// OnPromotion runs that command for a night's model.
	OnPromotion(ctx context.Context, night *api.Night) error
}
