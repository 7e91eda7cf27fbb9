package plan

import (
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file decides whether tonight's model is trained on the teacher's guesses.

const (
	// maxSmallSide is the side up to which photographs are small crops, for which a teacher needs no encoder.
	maxSmallSide = 96
	// The guard counts the newest guardAnswers answers.
	guardAnswers = 100
)

// AreSmall reports whether most of the photographs that have been fetched are small crops.
func AreSmall(photographs []*Photograph) bool {
	fetched := lists.Filter(photographs, func(p *Photograph) bool { return p.Side > 0 })
	return 2*lists.Count(fetched, func(p *Photograph) bool { return p.Side <= maxSmallSide }) > len(fetched)
}

// Beliefs are the teacher's results for unlabelled photographs.
type Beliefs struct {
	// Encoder names the teacher's embedding. It is "" if there is no teacher.
	Encoder string
	// Classes has the class of each probability. "" stands for "none of these".
	Classes []string
	// Probabilities are by the photograph's Content. A photograph without an embedding has none.
	Probabilities map[string][]float64
}

// ToTeach returns the recent photographs that have a copy and no answer.
func (l Log) ToTeach(day string, labelled []*Photograph) Log {
	isLabelled := lists.Set(lists.Map(labelled, func(p *Photograph) string { return p.Content }))
	return lists.Filter(l.recent(day), func(p *Photograph) bool { return p.Path != "" && !isLabelled[p.Content] })
}

// Teach logs the teacher's predictions for tonight's photographs, and applies the guard. If the guesses are on, it sets the
// Guess of the unlabelled photographs. It returns the night's record of the teacher.
func (l Log) Teach(day string, unlabelled Log, b *Beliefs) *api.NightTeacher {
	for _, p := range l {
		p.Guess = ""
	}
	record := &api.NightTeacher{Encoder: b.Encoder}
	if b.Encoder == "" {
		return record
	}

	// Models state their margins on any scale, so production's confidence is a photograph's rank among tonight's.
	tonight := l.Of(day)
	ByDoubt(tonight, func(p *Photograph) Prediction { return p.Production }, nil /* urgent */)
	for rank, p := range tonight {
		confidence := float64(rank+1) / float64(len(tonight))
		if p.Production.Margin == nil {
			confidence = 0.5
		}
		p.Teacher = b.predict(p, confidence)
	}

	record.IsOn = l.trusts(b.Encoder)
	record.Lead, _ = Classifier{}.lead(l, b.Encoder, func(p *Photograph) Prediction { return p.Teacher })
	if record.IsOn {
		for _, p := range unlabelled {
			p.Guess = b.predict(p, 0).Class
		}
	}
	return record
}

// predict returns the teacher's class. Its margin is that of the teacher's probabilities, after a confidence has been added
// to that of production's class.
func (b *Beliefs) predict(p *Photograph, confidence float64) Prediction {
	joint := slices.Clone(b.Probabilities[p.Content])
	if len(joint) < 2 {
		return Prediction{}
	}
	class := b.Classes[slices.Index(joint, slices.Max(joint))]

	if i := slices.IndexFunc(b.Classes, func(c string) bool { return isSameClass(c, p.Production.Class) }); i >= 0 {
		joint[i] += confidence
	}
	slices.Sort(joint)
	return Prediction{Model: b.Encoder, Class: class, Margin: new(joint[len(joint)-1] - joint[len(joint)-2])}
}

// trusts is the guard. It reports whether a teacher has had more of the newest answers right than production, by over one
// standard error. Agreement with production is not enough: a model then learns their shared errors, which samples would
// have repaired. The answers are not weighted, because a few heavy ones would let a useless teacher pass by chance.
func (l Log) trusts(encoder string) bool {
	answers := lists.Filter(l, func(p *Photograph) bool { return p.Teacher.Model == encoder && Classifier{}.isMeasured(p) })
	var wins, losses float64
	for _, p := range answers[max(0, len(answers)-guardAnswers):] {
		isTeacherRight := isSameClass(p.Teacher.Class, p.Answer.Class)
		isProductionRight := isSameClass(p.Production.Class, p.Answer.Class)
		if isTeacherRight && !isProductionRight {
			wins++
		}
		if isProductionRight && !isTeacherRight {
			losses++
		}
	}
	return statistics.SignFlipScore(wins-losses, wins+losses) > 1
}
