package loop

// Posted summarises the outcomes and scores posted for a model version.
type Posted struct {
	// Sets are ordered by space, task and name.
	Sets []PostedSet
	// Repeated lists the rows that a later post superseded, sorted by part (Void.Reference) and row.
	Repeated []Void
	// Scores counts the distinct sample scores. RepeatedScores lists the superseded score rows.
	Scores         int64
	RepeatedScores []Void
	// Rescored counts the samples whose score a later post changed.
	Rescored int64
}

// PostedSet summarises the outcomes posted for one task and evaluation set.
type PostedSet struct {
	Space, Task, EvalSet string
	// Rows counts the outcomes, and Examples their distinct examples.
	Rows, Examples int64
	// Objects is the largest number of distinct outcomes of one example, or 0 if no example has several.
	Objects int64
	// Unnamed reports that examples are identified only by sample digest, which samples with equal bytes
	// share.
	Unnamed bool
	// Mixture says that some outcomes have the source mixture.
	Mixture bool
	// Factorless says that no outcome has a value for any factor.
	Factorless bool
}

// Kind returns the kind of part that stores the rows.
func (p *PostRows) Kind() PartKind {
	if len(p.Rows) == 0 {
		return OutcomeParts
	}
	return p.Rows[0].Kind()
}

// Kind returns the kind of part that stores the row.
func (o *Outcome) Kind() PartKind {
	switch {
	case o.Observed != nil:
		return ObservationParts
	case o.Scored:
		return ScoreParts
	case o.Epoch != nil:
		return EpochParts
	case o.Correction:
		return CorrectionParts
	default:
		return OutcomeParts
	}
}

// PostedColumns are the columns of a kind of part that clients post; nil for other kinds.
func PostedColumns(kind PartKind) []OutcomeColumn {
	switch kind {
	case OutcomeParts, CorrectionParts:
		return OutcomeColumns
	case EpochParts:
		return EpochColumns
	case ObservationParts:
		return ObservationColumns
	case ScoreParts:
		return ScoreColumns
	default:
		return nil
	}
}

// HasResults reports whether a kind of part has the columns of outcomes, and the metrics of its space.
func (kind PartKind) HasResults() bool {
	return kind == OutcomeParts || kind == CorrectionParts || kind == EpochParts
}
