package project

import (
	"cmp"
	"errors"
	"slices"

	"hone/loop"
	"hone/loop/arms"
	"hone/loop/decide"
	"hone/loop/evidence"
)

// This file decides which sets steer, and which arms train in every round: only those whose models steer.

// The values of the key train_once.
const (
	TrainOnceBoth    = "both"
	trainOnceControl = "control"
	trainOnceNone    = "none"
)

// LikeRemedy ends the messages about a project that nothing steers.
const LikeRemedy = `To steer by 20 or more unlabelled photographs, add "like: FOLDER" to hone.yaml, and ask for 200 samples or more.`

const nothingSteers = "nothing can steer an arm that trains only once. " + LikeRemedy

// checkSteering validates the keys like, camera and train_once, and sets the default of train_once.
func (p *Project) checkSteering() error {
	c := &p.BaseCampaign
	if p.TrainOnce == "" {
		modelsSteer := p.learnsFromOutcomes() || len(c.Until) > 0
		p.TrainOnce = trainOnceNone
		if c.Advance == loop.AdvancePublished || (p.Like != "" && !modelsSteer) {
			p.TrainOnce = TrainOnceBoth
		}
	}

	var problem string
	switch {
	case !slices.Contains([]string{TrainOnceBoth, trainOnceControl, trainOnceNone}, p.TrainOnce):
		problem = "train_once: name the arms that train only on the last round: both, control or none"
	case p.TrainOnce != trainOnceNone && len(c.Until) > 0:
		problem = "train_once: the campaign's until needs a model in every round; remove one of the two keys"
	case p.TrainOnce == TrainOnceBoth && p.Like == "" && c.TiltBy == "" && p.Script.Labels == nil:
		problem = nothingSteers
	case p.Camera.Enabled && p.Like == "":
		problem = `camera: the camera is fitted to photographs; name their folder, as in "like: photos"`
	case p.Like != "" && (c.TiltBy != "" || slices.Contains(c.Gates, loop.LikenessGate)):
		problem = "like adds the gate likeness, and tilts by it: remove tilt_by and that gate from the campaign"
	case p.Like != "" && len(c.Make) > 0:
		problem = "like chooses the scenarios: give the campaign samples instead of make"
	default:
		return nil
	}
	return errors.New(problem)
}

// AllowsObjects reports whether labelled objects may steer.
func (p *Project) AllowsObjects() bool { return p.Objects == nil || *p.Objects }

// HasPhotographs reports whether photographs steer: those of the key like, or labelled ones.
func (p *Project) HasPhotographs() bool { return p.Like != "" || p.Terms.Objects.Dataset != "" }

// SteerByObjects completes checkSteering, once the labels have been read. terms may be zero.
func (p *Project) SteerByObjects(terms ObjectTerms) error {
	p.Terms.Objects = terms

	// A single round is divided into several, which must not cost further trainings.
	if terms.Dataset != "" && p.Like == "" && p.BaseCampaign.Rounds == 1 {
		p.TrainOnce = TrainOnceBoth
	}
	hasOnlyLabels := p.Script.Labels != nil && p.Like == "" && p.BaseCampaign.TiltBy == ""
	if hasOnlyLabels && p.TrainOnce == TrainOnceBoth && terms.Dataset == "" {
		return p.KeyErrorf("%s", nothingSteers)
	}
	return nil
}

// learnFromValidation makes a script's validation set steer a campaign that has no learn_from of its own, if nothing
// else steers and a test set remains for the verdict.
func (p *Project) learnFromValidation() {
	c := &p.BaseCampaign
	sets := p.Script.Sets()
	validation := p.Script.validationSet()
	test := cmp.Or(sets[heldOutSet], sets["test"])
	hasBoth := validation != "" && test != "" && test != sets[validation]
	if !p.IsScript || !hasBoth || p.Like != "" || p.learnsFromOutcomes() {
		return
	}

	// A third set may have the campaign's own samples, for which the entry without a set stands.
	entry := loop.LearnFrom{ModelLine: c.LearnFrom[0].ModelLine, EvalSet: validation}
	if len(sets) == 2 {
		c.LearnFrom = nil
	}
	c.LearnFrom = slices.Insert(c.LearnFrom, 0, entry)
}

// steeringSets returns the project's entries of learn_from, or else one, each with a set. An entry without a set stands
// for the campaign's own samples: those for evaluation, and the training samples that a model was tested on while they
// were unseen.
func (p *Project) steeringSets() (entries []loop.LearnFrom) {
	base := &p.BaseCampaign
	stated := make([]loop.LearnFrom, max(1, len(base.LearnFrom)))
	copy(stated, base.LearnFrom)

	namesTrainingSet := slices.ContainsFunc(stated, func(l loop.LearnFrom) bool { return l.EvalSet == base.Name })
	ownSets := []string{base.Name}
	if namesTrainingSet || 2*len(stated) > evidence.MaxLearned {
		ownSets = []string{loop.EvaluationSet(base.Name)}
	} else if base.Evaluation.Samples() > 0 {
		ownSets = []string{loop.EvaluationSet(base.Name), base.Name}
	}

	for _, entry := range stated {
		sets := ownSets
		if entry.EvalSet != "" {
			sets = []string{entry.EvalSet}
		}

		for _, set := range sets {
			entry.EvalSet = set
			entries = append(entries, entry)
		}
	}
	return entries
}

// learnsFromOutcomes reports whether the campaign has evaluation samples of its own, or names a set to learn from.
func (p *Project) learnsFromOutcomes() bool {
	namesSet := func(l loop.LearnFrom) bool { return l.EvalSet != "" }
	return p.BaseCampaign.Evaluation.Samples() > 0 || slices.ContainsFunc(p.BaseCampaign.LearnFrom, namesSet)
}

// PlansOneTraining reports whether the project's new campaigns of an arm train only on their last round.
func (p *Project) PlansOneTraining(arm string) bool {
	isControl := arm == arms.Control || arm == p.ControlArm()
	return arm == arms.LabelsAlone || p.TrainOnce == TrainOnceBoth || (p.TrainOnce == trainOnceControl && isControl)
}

// SteersWithoutModels reports whether something other than the models' results steers Hone's arm.
func (p *Project) SteersWithoutModels() bool {
	return p.HasPhotographs() || p.BaseCampaign.TiltBy != "" || p.Policy.Curriculum.Schedule == decide.ScheduleEasyToHard
}
