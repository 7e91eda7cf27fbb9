package project

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file recognises a trainer that keeps the epoch with the best validation. That epoch's result on the validation
// data is too high, because the trainer has chosen the luckiest one.

var (
	// checkpointChoice matches such trainers, and their settings.
	checkpointChoice = regexp.MustCompile(
		`\byolo |\bultralytics\b|load_best_model_at_end|restore_best_weights|save_best|best_model|\bEarlyStopping\b`)

	// reportsBest matches the trainers that finally validate their best checkpoint, and bestResults the files in which
	// they leave that result.
	reportsBest = regexp.MustCompile(`\bultralytics\b|load_best_model_at_end\W+[Tt]rue|--load_best_model_at_end`)
	bestResults = regexp.MustCompile(`(^|/)(hone-validation|trainer_state|eval_results)\.json$`)

	yoloTraining = regexp.MustCompile(`\byolo( \w+)? train\b`)
)

// VerdictSet returns the key under outcomes whose results judge a model: a set that does not steer, if there is one.
func (p *Project) VerdictSet() string {
	sets := lists.SortedKeys(p.Script.Sets())
	heldOut := lists.Filter(sets, func(set string) bool {
		return !p.LearnsFrom(set) && humanize.Unversioned(set) != p.BaseCampaign.Name
	})
	named, _ := lists.First(heldOut, func(set string) bool { return set == heldOutSet || set == "test" })
	return cmp.Or(slices.Concat([]string{named}, heldOut, sets)...)
}

// ChoosesCheckpoint reports whether a project with a nightly loop shows that its trainer chooses the model by the
// validation data.
func (s *Sources) ChoosesCheckpoint() bool {
	p := s.project
	return p.Script.Format == "yolo" || strings.Contains(strings.ToLower(p.Nightly.Model), "best") ||
		checkpointChoice.MatchString(readProgram(p.Train, s.names()).text)
}

// CheckCheckpointChoice returns an error if the verdict would rest on a checkpoint's results on the examples that have
// chosen it.
func (s *Sources) CheckCheckpointChoice() error {
	p := s.project
	set := p.VerdictSet()
	source := p.Script.Sets()[set]
	isOnlyYOLO := yoloTraining.MatchString(p.Train) && !strings.ContainsAny(strings.TrimSpace(p.Train), "&;\n")

	const problem = "outcomes: %s would have the results of the best checkpoint on the examples that have chosen it, " +
		"which are too high. Test that checkpoint on other examples, as docs/reference/results.md shows, or "
	switch {
	case p.LearnsFrom(set): // it gives no verdict
	case isOnlyYOLO && summary.IsPattern(source):
		return p.KeyErrorf(problem+"read the last epoch: outcomes: {%[1]s: train/results.csv}", set)
	case bestResults.MatchString(source) && reportsBest.MatchString(readProgram(p.Train, s.names()).text):
		return p.KeyErrorf(problem+"have the trainer report its last epoch", set)
	}
	return nil
}
