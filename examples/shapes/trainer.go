package shapes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/loop"
)

// Task is the task of the training job's outcomes.
const Task = "classify"

// TrainerOptions configure a training job. Client, Campaign and ModelLine are
// required.
type TrainerOptions struct {
	Client *api.Client
	// Campaign supplies the training data. The job reads each CAMPAIGN@N when it is published, and posts under that
	// name its result on each new sample before training on it. It also evaluates the campaign's evaluation samples, if
	// any. When all outcomes of a model version are posted, the job seals it, which lets the campaign go on.
	Campaign string
	// ModelLine is the model line of the posted outcomes: MODEL-LINE@N is the model trained on rounds 1 to N.
	ModelLine string
	// Exam optionally names another campaign, whose first evaluation set is a fixed test after every round. Its
	// component 0 is drawn from the target distribution, and each other component from a slice. The outcomes are posted
	// under EXAM.eval@1, so that a campaign that learns from CAMPAIGN never sees them. Without an exam there are no
	// scores.
	Exam string
	// Rounds is how many rounds to train for. Default: the campaign's.
	Rounds int
	// Seed determines the learner's initial weights and training order.
	Seed uint64
	// Learner configures the learner; its Seed is overridden by the one above.
	Learner LearnerOptions
	// Wait is the long-poll timeout for a round. After each timeout the job checks that the campaign can still publish
	// the round. Default: 30 s.
	Wait time.Duration
	// Progress, if not nil, is called at the start of each phase of each round, on the goroutine that runs RunTrainer.
	Progress func(Progress)
}

// Phase is a step within a training job's round.
type Phase string

// The phases of a round, in order. PhaseDone is reported once the model version is sealed.
const (
	PhaseWait     Phase = "wait"
	PhaseFetch    Phase = "fetch"
	PhaseTrain    Phase = "train"
	PhaseEvaluate Phase = "evaluate"
	PhasePost     Phase = "post"
	PhaseDone     Phase = "done"
)

// Progress is the current state of a training job.
type Progress struct {
	Campaign string
	Round    int
	Phase    Phase
	// Samples is how many training samples the learner has.
	Samples int
	// Evaluated and Failures count the round's own outcomes, once there
	// are any.
	Evaluated, Failures int
	// Score is the exam score. It is nil before PhasePost, and if there is no exam.
	Score *Score
}

// RunTrainer trains round by round until the last model version is sealed, and returns the exam score after each round.
// It uses only the server's public API.
//
// It can be rerun after an interruption: it retrains the same models from the first round, resends outcomes under the
// same idempotency keys (C22), and leaves sealed versions unchanged. If ctx ends, it returns the context's error.
func RunTrainer(ctx context.Context, o TrainerOptions) ([]Score, error) {
	scores, err := newTrainer(o).run(ctx)
	if err != nil {
		return scores, fmt.Errorf("train %s: %w", o.Campaign, err)
	}
	return scores, nil
}

// trainer holds the state of one call to RunTrainer.
type trainer struct {
	TrainerOptions
	space   string
	learner *Learner
	known   map[position]bool // the samples that the learner has
	sealed  map[string]bool   // the sealed versions of the model line
	exam    *examSet          // nil until first used
	at      Progress          // the current state
}

func newTrainer(o TrainerOptions) *trainer {
	o.Learner.Seed = o.Seed
	o.Wait = cmp.Or(o.Wait, 30*time.Second)
	return &trainer{
		TrainerOptions: o,
		learner:        NewLearner(o.Learner),
		known:          map[position]bool{},
		sealed:         map[string]bool{},
	}
}

// position identifies a sample in a dataset. If a sample is replaced, its index returns with a new attempt number, and
// is a different sample.
type position struct {
	round, component int
	index            uint64
	attempt          int
}

// examSet is an exam and the digests of its samples, in order.
type examSet struct {
	Exam
	evalSet string
	rows    []api.ManifestRow
}

// run looks up the campaign and the versions that an earlier job has sealed, and then trains each round in turn.
func (t *trainer) run(ctx context.Context) ([]Score, error) {
	campaign, err := t.Client.Campaign(ctx, t.Campaign)
	if err != nil {
		return nil, err
	}

	t.space, _, _ = strings.Cut(campaign.Space, "@")
	t.Rounds = cmp.Or(t.Rounds, campaign.Rounds, math.MaxInt) // the campaign may have no last round
	models, err := t.Client.Models(ctx)
	if err != nil {
		return nil, err
	}

	for _, m := range models {
		if m.ModelLine == t.ModelLine && m.Sealed {
			t.sealed[m.Version] = true
		}
	}

	var scores []Score
	for n := 1; n <= t.Rounds; n++ {
		score, err := t.round(ctx, n)
		if err != nil {
			return scores, fmt.Errorf("round %d: %w", n, err)
		}
		if score != nil {
			scores = append(scores, *score)
		}
	}
	return scores, nil
}

// round trains, evaluates, posts and seals version n of the model line.
func (t *trainer) round(ctx context.Context, n int) (*Score, error) {
	t.at = Progress{Campaign: t.Campaign, Round: n, Samples: t.learner.Len()}
	t.reportPhase(PhaseWait)
	round, err := t.waitPublished(ctx, t.Campaign, n)
	if err != nil {
		return nil, err
	}

	t.reportPhase(PhaseFetch)
	rows, samples, err := t.fetch(ctx, round.Dataset)
	if err != nil {
		return nil, err
	}

	t.at.Samples += len(samples)
	t.reportPhase(PhaseTrain)
	tested, err := t.learner.TestThenTrain(ctx, samples)
	if err != nil {
		return nil, err
	}

	// Collect up to three sets of outcomes: on the new training samples, as tested before training on them, on the
	// round's evaluation samples, and on the exam. The exam does not count towards the progress figures.
	t.reportPhase(PhaseEvaluate)
	var posts []outcomes
	if len(tested) > 0 {
		unseen := outcomes{evalSet: round.Dataset, unseen: true}
		for _, result := range tested {
			unseen.rows = append(unseen.rows, rows[result.At])
			unseen.judgements = append(unseen.judgements, result.Judgement)
		}
		posts = append(posts, unseen)
	}

	if round.EvalDataset != "" {
		judged, err := t.evaluate(ctx, round.EvalDataset)
		if err != nil {
			return nil, err
		}
		posts = append(posts, judged)
	}

	for _, p := range posts {
		t.at.Evaluated += len(p.judgements)
		for _, judgement := range p.judgements {
			if !judgement.Correct {
				t.at.Failures++
			}
		}
	}

	if t.Exam != "" {
		judged, score, err := t.examine(ctx)
		if err != nil {
			return nil, fmt.Errorf("exam: %w", err)
		}
		t.at.Score = score
		posts = append(posts, judged)
	}

	t.reportPhase(PhasePost)
	if err := t.post(ctx, strconv.Itoa(n), round.Dataset, posts); err != nil {
		return nil, err
	}
	t.reportPhase(PhaseDone)
	return t.at.Score, nil
}

func (t *trainer) reportPhase(phase Phase) {
	t.at.Phase = phase
	if t.Progress != nil {
		t.Progress(t.at)
	}
}

// waitPublished waits until a round is published.
func (t *trainer) waitPublished(ctx context.Context, campaign string, n int) (api.Round, error) {
	for {
		round, err := t.Client.Round(ctx, campaign, n, t.Wait)
		if err == nil && round.State == api.RoundPublished {
			return round, nil
		}

		// 404 means that the round does not exist yet.
		problem, ok := errors.AsType[*api.Problem](err)
		if err != nil && !(ok && problem.Status == http.StatusNotFound) {
			return api.Round{}, err
		}
		if err := ctx.Err(); err != nil {
			return api.Round{}, err
		}

		status, err := t.Client.Campaign(ctx, campaign)
		if err != nil {
			return api.Round{}, err
		}

		// Give up if the campaign will never publish the round.
		done := status.State == api.CampaignDone || status.State == api.CampaignDoneShort
		if status.State == api.CampaignClosed || (done && status.Round < n) {
			return api.Round{}, fmt.Errorf("campaign %s is %s after round %d", campaign, status.State, status.Round)
		}
	}
}

// fetch reads the samples of a dataset version that the learner does not have
// yet, in manifest order. Each version also lists the samples of earlier rounds. fresh has the row of each sample.
func (t *trainer) fetch(ctx context.Context, dataset string) (fresh []api.ManifestRow, samples []Sample, err error) {
	rows, err := t.manifest(ctx, dataset)
	if err != nil {
		return nil, nil, err
	}

	for _, row := range rows {
		if at := (position{row.Round, row.Component, row.Index, row.Attempt}); !t.known[at] {
			t.known[at] = true
			fresh = append(fresh, row)
		}
	}
	err = t.samples(ctx, fresh, func(i int, picture *Picture, class int) {
		samples = append(samples, Sample{*picture, class, fresh[i].Weight})
	})
	return fresh, samples, err
}

// manifest lists the samples of a dataset version, NAME@VERSION, without downloading them.
func (t *trainer) manifest(ctx context.Context, dataset string) ([]api.ManifestRow, error) {
	name, digits, _ := strings.Cut(dataset, "@")
	version, err := strconv.Atoi(digits)
	if err != nil {
		return nil, fmt.Errorf("dataset %q is not NAME@VERSION", dataset)
	}

	var rows []api.ManifestRow
	for row, err := range t.Client.Manifest(ctx, name, version) {
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// samples downloads the samples of manifest rows, and calls each in order with a row's index, image and class.
func (t *trainer) samples(
	ctx context.Context, rows []api.ManifestRow, each func(i int, picture *Picture, class int),
) error {
	digests := make([]loop.Digest, len(rows))
	for i, row := range rows {
		digests[i] = row.Digest
	}

	i := 0
	for sample, err := range t.Client.Samples(ctx, digests) {
		if err != nil {
			return err
		}

		picture, err := ReadPNG(sample.Member(ImageMember))
		if err != nil {
			return fmt.Errorf("sample %s: %w", sample.Digest, err)
		}
		class, err := ReadLabel(sample.Member(LabelMember))
		if err != nil {
			return fmt.Errorf("sample %s: %w", sample.Digest, err)
		}

		each(i, picture, class)
		i++
	}

	return nil
}

// evaluate runs the learner on a version of an evaluation dataset.
func (t *trainer) evaluate(ctx context.Context, dataset string) (outcomes, error) {
	rows, err := t.manifest(ctx, dataset)
	if err != nil {
		return outcomes{}, err
	}

	pictures := make([]Picture, 0, len(rows))
	classes := make([]uint8, 0, len(rows))
	err = t.samples(ctx, rows, func(_ int, picture *Picture, class int) {
		pictures = append(pictures, *picture)
		classes = append(classes, uint8(class))
	})
	if err != nil {
		return outcomes{}, err
	}
	return outcomes{evalSet: dataset, rows: rows, judgements: t.learner.Evaluate(pictures, classes)}, nil
}

// examine evaluates the learner on the exam, which it fetches on first use.
func (t *trainer) examine(ctx context.Context) (outcomes, *Score, error) {
	if t.exam == nil {
		round, err := t.waitPublished(ctx, t.Exam, 1)
		if err != nil {
			return outcomes{}, nil, err
		}

		exam := &examSet{evalSet: round.EvalDataset}
		exam.rows, err = t.manifest(ctx, exam.evalSet)
		if err != nil {
			return outcomes{}, nil, err
		}

		err = t.samples(ctx, exam.rows, func(i int, picture *Picture, class int) {
			exam.Add(exam.rows[i].Component, picture, class)
		})
		if err != nil {
			return outcomes{}, nil, err
		}
		t.exam = exam
	}

	judgements, score := t.exam.Take(t.learner)
	return outcomes{evalSet: t.exam.evalSet, rows: t.exam.rows, judgements: judgements}, &score, nil
}

// post posts the outcomes, records the model version's training dataset, and seals the version. It does nothing if the
// version is already sealed, as after a restart.
func (t *trainer) post(ctx context.Context, version, dataset string, posts []outcomes) error {
	if t.sealed[version] {
		return nil
	}

	total := int64(0)
	for _, p := range posts {
		body, err := p.arrow()
		if err != nil {
			return err
		}

		total += int64(len(p.rows))
		_, err = t.Client.PostOutcomes(ctx, api.OutcomesOptions{
			Space:       t.space,
			Model:       t.ModelLine + "@" + version,
			Task:        Task,
			EvalSet:     p.evalSet,
			Run:         t.Campaign,
			Key:         t.ModelLine + "@" + version + "/" + p.evalSet,
			ContentType: api.Arrow,
		}, bytes.NewReader(body))
		if err != nil {
			return fmt.Errorf("post outcomes on %s: %w", p.evalSet, err)
		}
	}
	return t.seal(ctx, version, dataset, total)
}

// seal records the model version's training dataset, and seals the version with its total number of outcomes.
func (t *trainer) seal(ctx context.Context, version, dataset string, total int64) error {
	if _, err := t.Client.NoteTraining(ctx, t.ModelLine, version, dataset); err != nil {
		return fmt.Errorf("record the training dataset of %s@%s: %w", t.ModelLine, version, err)
	}
	if _, err := t.Client.SealModel(ctx, t.ModelLine, version, total); err != nil {
		return fmt.Errorf("seal %s@%s: %w", t.ModelLine, version, err)
	}
	t.sealed[version] = true
	return nil
}
