package loop

// Posted is everything that was posted for a model version.
type Posted struct {
	// Sets are ordered by space, task and name.
	Sets []PostedSet
	// Repeated are the rows that a later one stands in for, of what was posted again,
	// ascending by reference and row.
	Repeated []Void
	// Scores counts the sample scores, each once. RepeatedScores is to them what Repeated is
	// to outcomes.
	Scores         int64
	RepeatedScores []Void
}

// PostedSet is what was posted for one task and evaluation set.
type PostedSet struct {
	Space, Task, EvalSet string
	// Rows counts outcomes, and Examples what they are about.
	Rows, Examples int64
	// Objects is the largest number of outcomes that one example has, each counted once;
	// 0 if no example has several.
	Objects int64
	// Unnamed says that examples have no names but the digests of their samples. Samples
	// with equal bytes share those.
	Unnamed bool
	// Mixture says that some outcomes have the source mixture.
	Mixture bool
}

// Kind is the kind of part that the rows belong into.
func (p *PostRows) Kind() PartKind {
	if len(p.Rows) == 0 {
		return OutcomeParts
	}
	return p.Rows[0].Kind()
}

// Kind is the kind of part that the row belongs into.
func (o *Outcome) Kind() PartKind {
	switch {
	case o.Observed != nil:
		return ObservationParts
	case o.Scored:
		return ScoreParts
	default:
		return OutcomeParts
	}
}

// PostedColumns are the columns of a kind of part that clients post; nil for other kinds.
func PostedColumns(kind PartKind) []OutcomeColumn {
	switch kind {
	case OutcomeParts:
		return OutcomeColumns
	case ObservationParts:
		return ObservationColumns
	case ScoreParts:
		return ScoreColumns
	default:
		return nil
	}
}
