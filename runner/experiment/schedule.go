package experiment

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/training/jobqueue"
	"hone/runner/userdata"
	"hone/runner/workspace"
)

// schedule trains the arms of an experiment, and checks that their models are comparable.
type schedule struct {
	ws     *workspace.Workspace
	data   *userdata.Data
	record *experimentRecord // nil for a check
	seeds  int
	// invocation identifies this execution of hone run in the history.
	invocation string

	// While training jobs run, mu guards the workspace's history and sources, and the fields below.
	mu                sync.Mutex
	checkpoints       *project.Checkpoints // nil before the first training job
	trained           bool                 // whether a training job has started
	finishedArms      map[int]int          // by seed
	firstModelChecked bool                 // see warnOfFirstModel
}

func newSchedule(ws *workspace.Workspace, data *userdata.Data, seeds int, record *experimentRecord) *schedule {
	return &schedule{
		ws:                ws,
		data:              data,
		record:            record,
		seeds:             seeds,
		invocation:        rand.Text(),
		finishedArms:      map[int]int{},
		firstModelChecked: cannotSteer(ws.Project), // warnOfDocuments has said so
	}
}

// trainAll trains every arm of every seed. A campaign is created when the jobs before it have started. So it generates
// while those train, and a further arm finds the samples of Hone's arm in the cache.
func (s *schedule) trainAll(ctx context.Context) error {
	s.ws.Trainer.AfterRound = s.warnOfFirstModel

	var tasks []jobqueue.Task
	for seed := range s.seeds {
		for _, arm := range s.ws.ArmNames() {
			j := s.newJob(arms.Campaign(s.ws.Entry.Name, arm, seed), arm, seed)
			prepare := func(starting context.Context) error {
				if arm != arms.Hone {
					if err := s.ws.Follower.CreateArm(starting, seed, arm); err != nil {
						return err
					}
				}
				if arm == arms.Before && s.data.Before != nil {
					if err := s.importBefore(starting, j); err != nil {
						return err
					}
				}
				if arm == arms.LabelsAlone { // this arm's data get the size and the classes of the control's
					if err := s.ws.Follower.AwaitEnd(starting, s.record.pair(arm, seed).Control); err != nil {
						return err
					}
				}
				return s.ws.Follower.AwaitSamples(starting, j.Campaign)
			}
			train := func(starting context.Context, slot int) error {
				j.Slot = strconv.Itoa(slot)
				return s.finishJob(ctx, starting, j)
			}
			tasks = append(tasks, jobqueue.Task{Prepare: prepare, Run: train})
		}
	}

	return jobqueue.Run(ctx, tasks, s.ws.Options.Jobs, func(cause error) {
		if s.ws.UntilInterrupt.Err() == nil {
			s.ws.Notef("%v\nNo further training starts. Those that are running will finish, unless you press Ctrl-C.", cause)
		}
	})
}

// finishedSeeds returns the seeds whose arms are all trained and checked, in order.
func (s *schedule) finishedSeeds() []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lists.Filter(lists.Indices(s.seeds), func(seed int) bool { return s.finishedArms[seed] == len(s.ws.ArmNames()) })
}

// finishJob trains an arm, unless an earlier run has, and checks its last model. It fails as early as it is clear that
// there is no verdict. ctx ends if a service fails, and starting also if another job does.
func (s *schedule) finishJob(ctx, starting context.Context, j project.Job) error {
	if err := s.train(ctx, starting, j); err != nil {
		return err
	}
	if err := s.describeModel(s.ws.UntilInterrupt, j); err != nil {
		return err
	}

	s.mu.Lock()
	s.finishedArms[j.SeedIndex]++
	// A single seed's figures, or reused ones, can wait for the final result.
	showsFigures := s.finishedArms[j.SeedIndex] == len(s.ws.ArmNames()) && s.seeds > 1 && s.trained
	s.mu.Unlock()
	if !showsFigures {
		return nil
	}

	for _, arm := range s.ws.ArmNames()[1:] {
		result, err := verdicts.Campaigns(ctx, s.ws.Client, []verdicts.Pair{s.record.pair(arm, j.SeedIndex)}, "")
		if err != nil {
			return noVerdictError(s.ws.Project, err)
		}
		s.ws.Notef("Seed %d of %d: %s", j.SeedIndex+1, s.seeds, result.Figures(verdicts.ArmTitle(arm), s.ws.ControlArm()))
	}
	return nil
}

// train runs the training job for an arm, unless an earlier run has completed it. ctx ends if a service fails, and
// starting also if another job does.
func (s *schedule) train(ctx, starting context.Context, j project.Job) error {
	missing, err := s.ws.Trainer.MissingRound(starting, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	c, err := s.ws.Client.Campaign(starting, j.Campaign)
	if err != nil {
		return err
	}
	if s.data.Before != nil && !s.ws.IsScript {
		j.Dataset, err = s.datasetOfProgram(starting, j, &c)
		if err != nil {
			return err
		}
	}

	// A job that has all its samples needs neither the worker nor the campaign, and so outlasts their failure.
	jobCtx := ctx
	if request.TrainsOnce(&c) {
		j.FirstRound = strconv.Itoa(missing)
		jobCtx = s.ws.UntilInterrupt
		s.ws.Notef("%s: the samples are complete, and the training starts", j.Campaign)
	}

	stamps, err := s.beginJob(&j, missing == 1 || request.TrainsOnce(&c))
	if err != nil {
		return err
	}

	// Report progress during the job, and stop the run if the campaign halts.
	stop := embedded.Background(ctx, "campaign", s.ws.Fail, func(ctx context.Context) error {
		return s.ws.Follower.Watch(ctx, j.Campaign, func(c *api.Campaign) (bool, error) {
			if c.Round != 2 || request.TrainsOnce(c) { // the second round follows the first model
				return false, nil
			}
			return false, s.warnOfFirstModel(ctx, j)
		})
	})
	defer stop()

	if s.ws.IsScript { // one command for each round
		err = s.ws.Trainer.RunScript(starting, s.ws.UntilInterrupt, j)
	} else {
		err = s.ws.Trainer.RunProgram(jobCtx, j)
	}

	endErr := s.endJob(j, stamps, err == nil)
	warnErr := s.warnOfFirstModel(jobCtx, j) // a job that failed later may have sealed a model
	if err := cmp.Or(err, endErr, warnErr); err != nil {
		return err
	}

	// A job that exits successfully must have sealed a model for every round.
	missing, err = s.ws.Trainer.MissingRound(jobCtx, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	return fmt.Errorf(
		`the training job (%s) exited without posting a model for round %d of %s.
It must take the placeholders {data} and {results}, or follow every round:
   for round in hone.Client().rounds():
       with round.run() as run:
           run.log(outcomes, eval_set="held-out")`, s.ws.Train, missing, j.Campaign)
}

// beginJob checks for edits, and records a job in the history: the arms are comparable only if the same code trains
// them. It returns the result of [project.Sources.BeforeJob].
func (s *schedule) beginJob(j *project.Job, fromScratch bool) (map[string]project.Stamp, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.ws.CheckUnedited(); err != nil {
		return nil, err
	}
	s.trained = true

	if s.checkpoints == nil {
		s.checkpoints = project.WatchCheckpoints(s.ws.Sources)
	}
	j.Resumes = len(s.ws.Entry.Invocations[j.Campaign]) > 0 || len(j.Corrects) > 0
	s.checkpoints.Begin(*j)
	return s.ws.Sources.BeforeJob(), s.ws.History.RecordJob(j.Campaign, s.invocation, fromScratch)
}

// endJob notes which files a job has written. stamps is the result of beginJob.
func (s *schedule) endJob(j project.Job, stamps map[string]project.Stamp, succeeded bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ws.Sources.AfterJob(stamps)

	shared := s.checkpoints.End(j, succeeded)
	if shared == "" || s.ws.Entry.SharedCheckpoint != "" {
		return nil
	}
	s.ws.Entry.SharedCheckpoint = shared
	s.ws.PrintWarning(project.SharedCheckpointWarning(shared)) // recordEdits adds the warning to the result
	return s.ws.History.Save()
}

// lastModel returns the model that stands for a trained arm in the verdict: the newest with outcomes.
func (s *schedule) lastModel(ctx context.Context, campaign string) (api.Model, error) {
	models, err := s.ws.Trainer.SealedModels(ctx, campaign)
	if err != nil {
		return api.Model{}, err
	}
	for _, model := range slices.Backward(models) {
		if model.Rows > 0 {
			return model, nil
		}
	}
	cause := invalid.Errorf("", "the training job of %s posted no outcomes", campaign)
	return api.Model{}, noVerdictError(s.ws.Project, cause)
}

func (s *schedule) newJob(campaign, arm string, seed int) project.Job {
	job := s.ws.NewJob(campaign, arm, seed)
	job.Server = cmp.Or(s.ws.SharedURL, s.ws.ServerURL)
	job.History = s.ws.Entry.Suffix
	job.Corrects = s.ws.Entry.CorrectedCampaigns(arm, seed)
	return job
}
