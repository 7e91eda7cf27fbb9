package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"hone/api"
	"hone/dataio/behaviours"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
	"hone/runner/training/jobqueue"
	"hone/runner/training/trainer"
	"hone/runner/userdata/baseline"
	"hone/verdicts"
)

// schedule trains the arms of an experiment, and checks that their models are comparable.
type schedule struct {
	*project.Project
	*console.Console

	seeds, jobs int
	// resume lets the trainings continue after an edit.
	resume bool
	// serverURL is the address that jobs print.
	serverURL string
	// invocation identifies this execution of hone run in the history.
	invocation string

	client   *api.Client
	follower campaigns.Follower
	trainer  *trainer.Runner
	record   *experimentRecord
	known    *checks.Checker
	before   *baseline.Data // nil without that key

	fail context.CancelCauseFunc // stops the run, with the cause as its error
	// untilInterrupt ends only with Ctrl-C, and not with a failure. It is for the trainings that have all they need.
	untilInterrupt context.Context //nolint:containedctx // the jobs need it beside the run's own context

	// While training jobs run, mu guards the fields below.
	mu                sync.Mutex
	history           *history.History
	sources           *project.Sources
	checkpoints       *project.Checkpoints // nil before the first training job
	trained           bool                 // whether a training job has started
	finishedArms      map[int]int          // by seed
	firstModelChecked bool                 // see warnOfFirstModel
}

// newSchedule returns the schedule of a run. record is nil for a check.
func newSchedule(d *realData, seeds int, record *experimentRecord) *schedule {
	return &schedule{
		Project:           d.Project,
		Console:           d.Console,
		seeds:             seeds,
		jobs:              d.options.Jobs,
		resume:            d.options.Resume,
		serverURL:         cmp.Or(d.remoteURL, d.serverURL),
		invocation:        rand.Text(),
		client:            d.client,
		follower:          d.follower,
		trainer:           d.trainer,
		record:            record,
		known:             d.known,
		before:            d.before,
		fail:              d.fail,
		untilInterrupt:    d.untilInterrupt,
		history:           d.history,
		sources:           d.sources,
		finishedArms:      map[int]int{},
		firstModelChecked: cannotSteer(d.Project), // warnOfDocuments has said so
	}
}

// trainAll trains every arm of every seed. A campaign is created when the jobs before it have started. So it generates
// while those train, and a further arm finds the samples of Hone's arm in the cache.
func (s *schedule) trainAll(ctx context.Context) error {
	s.trainer.AfterRound = s.warnOfFirstModel

	var tasks []jobqueue.Task
	for seed := range s.seeds {
		for _, arm := range s.ArmNames() {
			j := s.newJob(arms.Campaign(s.history.Current.Name, arm, seed), arm, seed)
			prepare := func(starting context.Context) error {
				if arm != arms.Hone {
					if err := s.follower.CreateArm(starting, seed, arm); err != nil {
						return err
					}
				}
				if arm == arms.Before && s.before != nil {
					if err := s.importBefore(starting, j); err != nil {
						return err
					}
				}
				if arm == arms.LabelsAlone { // its data get the size and the classes of the control's
					if err := s.follower.AwaitEnd(starting, s.record.pair(arm, seed).Control); err != nil {
						return err
					}
				}
				return s.follower.AwaitSamples(starting, j.Campaign)
			}
			train := func(starting context.Context, slot int) error {
				j.Slot = strconv.Itoa(slot)
				return s.finishJob(ctx, starting, j)
			}
			tasks = append(tasks, jobqueue.Task{Prepare: prepare, Run: train})
		}
	}

	return jobqueue.Run(ctx, tasks, s.jobs, func(cause error) {
		if s.untilInterrupt.Err() == nil {
			s.Notef("%v\nNo further training starts. Those that are running will finish, unless you press Ctrl-C.", cause)
		}
	})
}

// finishedSeeds returns the seeds whose arms are all trained and checked, in order.
func (s *schedule) finishedSeeds() []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lists.Filter(lists.Indices(s.seeds), func(seed int) bool { return s.finishedArms[seed] == len(s.ArmNames()) })
}

// finishJob trains an arm, unless an earlier run has, and checks its last model. It fails as early as it is clear that
// there is no verdict. ctx ends if a service fails, and starting also if another job does.
func (s *schedule) finishJob(ctx, starting context.Context, j project.Job) error {
	if err := s.train(ctx, starting, j); err != nil {
		return err
	}
	if err := s.describeModel(s.untilInterrupt, j); err != nil {
		return err
	}

	s.mu.Lock()
	s.finishedArms[j.SeedIndex]++
	// A single seed's figures, or reused ones, can wait for the final result.
	showsFigures := s.finishedArms[j.SeedIndex] == len(s.ArmNames()) && s.seeds > 1 && s.trained
	s.mu.Unlock()
	if !showsFigures {
		return nil
	}

	for _, arm := range s.ArmNames()[1:] {
		result, err := verdicts.Campaigns(ctx, s.client, []verdicts.Pair{s.record.pair(arm, j.SeedIndex)}, "")
		if err != nil {
			return noVerdictError(s.Project, err)
		}
		s.Notef("Seed %d of %d: %s", j.SeedIndex+1, s.seeds, result.Figures(verdicts.ArmTitle(arm), s.ControlArm()))
	}
	return nil
}

// train runs the training job for an arm, unless an earlier run has completed it. ctx ends if a service fails, and
// starting also if another job does.
func (s *schedule) train(ctx, starting context.Context, j project.Job) error {
	missing, err := s.trainer.MissingRound(starting, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	c, err := s.client.Campaign(starting, j.Campaign)
	if err != nil {
		return err
	}
	if s.before != nil && !s.IsScript {
		j.Dataset, err = s.datasetOfProgram(starting, j, &c)
		if err != nil {
			return err
		}
	}

	// A job that has all its samples needs neither the worker nor the campaign, and so outlasts their failure.
	jobCtx := ctx
	if request.TrainsOnce(&c) {
		j.FirstRound = strconv.Itoa(missing)
		jobCtx = s.untilInterrupt
		s.Notef("%s: the samples are complete, and the training starts", j.Campaign)
	}

	stamps, err := s.beginJob(&j, missing == 1 || request.TrainsOnce(&c))
	if err != nil {
		return err
	}

	// Report progress during the job, and stop the run if the campaign halts.
	stop := embedded.Background(ctx, "campaign", s.fail, func(ctx context.Context) error {
		return s.follower.Watch(ctx, j.Campaign, func(c *api.Campaign) (bool, error) {
			if c.Round != 2 || request.TrainsOnce(c) { // the second round follows the first model
				return false, nil
			}
			return false, s.warnOfFirstModel(ctx, j)
		})
	})
	defer stop()

	if s.IsScript { // one command for each round
		err = s.trainer.RunScript(starting, s.untilInterrupt, j)
	} else {
		err = s.trainer.RunProgram(jobCtx, j)
	}

	endErr := s.endJob(j, stamps, err == nil)
	warnErr := s.warnOfFirstModel(jobCtx, j) // a job that failed later may have sealed a model
	if err := cmp.Or(err, endErr, warnErr); err != nil {
		return err
	}

	// A job that exits successfully must have sealed a model for every round.
	missing, err = s.trainer.MissingRound(jobCtx, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	return fmt.Errorf(
		`the training job (%s) exited without posting a model for round %d of %s.
It must take the placeholders {data} and {results}, or follow every round:
   for round in hone.Client().rounds():
       with round.run() as run:
           run.log(outcomes, eval_set="held-out")`, s.Train, missing, j.Campaign)
}

// beginJob checks for edits, and records a job in the history: the arms are comparable only if the same code trains
// them. It returns the result of [project.Sources.BeforeJob].
func (s *schedule) beginJob(j *project.Job, fromScratch bool) (map[string]project.Stamp, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkSources(); err != nil {
		return nil, err
	}
	s.trained = true

	if s.checkpoints == nil {
		s.checkpoints = project.WatchCheckpoints(s.sources)
	}
	j.Resumes = len(s.history.Current.Invocations[j.Campaign]) > 0 || len(j.Corrects) > 0
	s.checkpoints.Begin(*j)
	return s.sources.BeforeJob(), s.history.RecordJob(j.Campaign, s.invocation, fromScratch)
}

// endJob notes which files a job has written. stamps is the result of beginJob.
func (s *schedule) endJob(j project.Job, stamps map[string]project.Stamp, succeeded bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sources.AfterJob(stamps)

	shared := s.checkpoints.End(j, succeeded)
	if shared == "" || s.history.Current.SharedCheckpoint != "" {
		return nil
	}
	s.history.Current.SharedCheckpoint = shared
	s.PrintWarning(project.SharedCheckpointWarning(shared)) // recordEdits adds it to the result
	return s.history.Save()
}

// lastModel returns the model that stands for a trained arm in the verdict: the newest with outcomes.
func (s *schedule) lastModel(ctx context.Context, campaign string) (api.Model, error) {
	models, err := s.trainer.SealedModels(ctx, campaign)
	if err != nil {
		return api.Model{}, err
	}
	for _, model := range slices.Backward(models) {
		if model.Rows > 0 {
			return model, nil
		}
	}
	return api.Model{}, noVerdictError(s.Project, invalid.Errorf("", "the training job of %s posted no outcomes", campaign))
}

func (s *schedule) newJob(campaign, arm string, seed int) project.Job {
	return project.Job{
		Server:     s.serverURL,
		Campaign:   campaign,
		Arm:        arm,
		Seed:       fmt.Sprint((s.BaseCampaign.Seed + uint64(seed)) % (1 << 31)), // many libraries accept only 31 bits
		FirstRound: "1",
		Terms:      fmt.Sprint(cmp.Or(s.history.Current.CallbackVersion(), behaviours.Latest)), // a check has no terms
		SeedIndex:  seed,
		History:    s.history.Current.Suffix,
		Corrects:   s.history.Current.CorrectedCampaigns(arm, seed),
	}
}

// checkSources stops a run whose code was edited while it ran: the next training job would differ from the last.
func (s *schedule) checkSources() error {
	name := s.sources.EditedCode()
	switch {
	case name == "":
		return nil
	case s.resume:
		s.history.Current.EditedMidway = true
		return s.history.Save()
	default:
		return loop.Conflict("",
			"%s was edited during the run, so the arms would not be comparable. Undo the edit and repeat the command to continue, "+
				"or only repeat it to start new campaigns; --resume continues despite the edit", s.Path(name))
	}
}
