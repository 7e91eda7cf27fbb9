package plan

import (
	"slices"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/api/queuename"
	"hone/dataset/media/detection"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

const (
	// Photographs are recent for recentDays. Of those, a night reads the newest maxRecent.
	recentDays = promotion.GuessDays
	maxRecent  = 2000
)

// Photograph is one of the camera's photographs. The fields without a JSON name are read again each night.
type Photograph struct {
	// Digest is that of its sample, which includes a label. Example is its name in the label queue.
	Digest  loop.Digest
	Example string
	// Day is that of the night which has imported it.
	Day string
	// Content is the SHA-256 of its file, and Side the length of its longer side. Both are zero until it has been fetched.
	Content string `json:",omitempty"`
	Side    int    `json:",omitempty"`

	// The predictions are those of its own night, by models that had not seen it. The two challengers predict only
	// the photographs that the night has drawn.
	Production, Teacher, Predecessor, Refused Prediction `json:",omitzero"`
	// Guess is the class under which the newest model has trained on it, or "".
	Guess string `json:",omitempty"`
	// Stratum is the one from which its night could draw it for labelling.
	Stratum Stratum `json:",omitempty"`
	IsDrawn bool    `json:",omitempty"`
	// IsUnreadable is set if the command predict fails on it. The trainer would too, so it gets no guess and no label.
	IsUnreadable bool `json:",omitempty"`

	// Path is that of its copy, if it has been fetched tonight.
	Path string `json:"-"`
	// Fault says why Hone cannot train on its fetched file, as in "is truncated", or is "".
	Fault string `json:"-"`
	// IsAsked is set if it has an answer or an open request.
	IsAsked bool       `json:"-"`
	Answer  *api.Label `json:"-"`
	// Draft goes to the server with the question: the boxes that people get to correct, or production's class.
	Draft Prediction `json:"-"`
}

// Prediction is a model's result for one photograph. It is zero if there is none.
type Prediction struct {
	// Model is the name of the model, or that of the teacher's encoder. It is "" if the classes could not be read.
	Model string `json:",omitempty"`
	// Class is "" if the classifier has named no class, which is a failure.
	Class string `json:",omitempty"`
	// Margin is low if the classifier is unsure, and nil if it gives no scores. The teacher's is the margin of the teacher
	// and production together.
	Margin *float64 `json:",omitempty"`
	// Boxes are a detector's result, by descending score.
	Boxes []detection.Detection `json:",omitempty"`
}

// IsZero reports whether there is no prediction.
func (p Prediction) IsZero() bool { return p.Model == "" && p.Class == "" && p.Margin == nil }

// Spelled returns the prediction with its classes in the spelling of [Settings].Spell.
func (p Prediction) Spelled(spell func(string) string) Prediction {
	p.Class = spell(p.Class)
	p.Boxes = detection.Image{Found: p.Boxes}.WithClasses(spell).Found
	return p
}

// Spell gives all classes of a photograph the spelling of [Settings].Spell. The log may predate a renaming.
func (p *Photograph) Spell(spell func(string) string) {
	for _, prediction := range []*Prediction{&p.Production, &p.Teacher, &p.Predecessor, &p.Refused} {
		*prediction = prediction.Spelled(spell)
	}
	p.Guess = spell(p.Guess)
	if p.Answer != nil {
		p.Answer = new(p.Answer.WithClasses(spell))
	}
}

// isSameClass reports whether two spelled names are the same class. "" is no class.
func isSameClass(a, b string) bool { return a != "" && a == b }

// Log has the photographs of the last [promotion.FigureDays] days, the oldest day first. The history names no example,
// so the log is a file of the project. Without it, a loop needs new answers for its figure and for the teacher's guard.
type Log []*Photograph

// LoggedNights returns the nights whose photographs are in tonight's log.
func (h *History) LoggedNights(tonight *api.Night) []*api.Night {
	first := promotion.DaysBefore(tonight.Day, promotion.FigureDays)
	isEarlier := func(n *api.Night) bool { return first <= n.Day && n.Day < tonight.Day }
	return lists.Filter(append(lists.Filter(h.Standing.Nights, isEarlier), tonight), HasPhotographs)
}

// Renewed returns the log of the photographs that the server has now, so it omits the erased ones. open has the examples
// that await an answer.
func (l Log) Renewed(current Log, labelled []*Photograph, open []string) Log {
	known := byExample(l)
	answered := byExample(labelled)
	isOpen := lists.Set(open)
	return lists.Map(current, func(p *Photograph) *Photograph {
		if stored := known[p.Example]; stored != nil && stored.Digest == p.Digest {
			p = stored
		}
		if label := answered[p.Example]; label != nil {
			p.Answer = label.Answer
		}
		if p.Stratum != 0 && !p.IsDrawn {
			p.Production.Boxes = withoutFaint(p.Production.Boxes)
		}
		p.IsAsked = p.Answer != nil || isOpen[p.Example]
		return p
	})
}

// withoutFaint shortens the ranked detections of a photograph that its night has not drawn. Only an audit would need the faint
// ones, which may be hundreds.
func withoutFaint(ranked []detection.Detection) []detection.Detection {
	const fewest, minScore = 20, 0.05
	return lists.Head(ranked, max(fewest, lists.Count(ranked, func(d detection.Detection) bool { return d.Score >= minScore })))
}

func byExample(photographs []*Photograph) map[string]*Photograph {
	index := make(map[string]*Photograph, len(photographs))
	for _, p := range photographs {
		index[p.Example] = p
	}
	return index
}

// Of returns the photographs of a day.
func (l Log) Of(day string) Log {
	return lists.Filter(l, func(p *Photograph) bool { return p.Day == day })
}

// Since returns the photographs from a day on.
func (l Log) Since(day string) Log {
	return lists.Filter(l, func(p *Photograph) bool { return p.Day >= day })
}

// recent returns the distinct recent photographs, the newest first.
func (l Log) recent(day string) (recent Log) {
	isSeen := map[loop.Digest]bool{}
	for _, p := range slices.Backward(l.Since(promotion.DaysBefore(day, recentDays-1))) {
		if !isSeen[p.Digest] && !p.IsUnreadable {
			recent = append(recent, p)
		}
		isSeen[p.Digest] = true
	}
	return lists.Head(recent, maxRecent)
}

// Witnesses returns the recent photographs on which tonight's model is held against production's logged predictions.
func (h *History) Witnesses(s *Settings, tonight *api.Night, log Log) Log {
	return s.Task.witnesses(tonight, h.predictedByProduction(tonight, log))
}

// predictedByProduction returns the recent photographs that have a prediction of production, the newest first. An action
// accepts a model's losses, so only the models since then count.
func (h *History) predictedByProduction(tonight *api.Night, log Log) Log {
	isCounted := lists.Set(lists.Map(h.Standing.Unchosen(), func(n *api.Night) string { return n.Model.Name }))
	return lists.Filter(log.recent(tonight.Day), func(p *Photograph) bool { return isCounted[p.Production.Model] })
}

// ToFetch returns the photographs whose files tonight's steps may read.
func (h *History) ToFetch(s *Settings, tonight *api.Night, log Log) Log {
	if s.HasTeacher && (s.Encoder != "" || AreSmall(log)) {
		return log.recent(tonight.Day)
	}
	earlier := lists.Filter(h.Witnesses(s, tonight, log), func(p *Photograph) bool { return p.Day != tonight.Day })
	return append(log.Of(tonight.Day), earlier...)
}

// Labelled returns the photographs of the rows of answers. An answer for a photograph that no night has imported counts
// as tonight's.
func (h *History) Labelled(tonight *api.Night, rows []api.Row) []*Photograph {
	days := map[string]string{} // by dataset version
	for _, night := range lists.Filter(h.Standing.Nights, HasPhotographs) {
		days[night.Photographs.Dataset] = night.Day
	}

	return lists.Map(rows, func(row api.Row) *Photograph {
		source, _ := queuename.Parse(row.Example)
		day, isKnown := days[humanize.Versioned(source.Dataset, source.Version)]
		if !isKnown {
			day = tonight.Day
		}
		return &Photograph{Digest: row.Digest, Example: row.Example, Day: day}
	})
}
