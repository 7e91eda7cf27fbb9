package state

import (
	"cmp"
	"slices"
	"time"

	"hone/loop"
)

// A model version has one record of its training, however many processes, ranks and restarts take part in it:
//
//	             a signal, or silence
//	   running ───────────────────────▶ interrupted
//	    │  ▲ ◀─────────────────────────
//	    │  │      a process begins
//	    │  └──────────────────────────  failed  ◀── an exception, in any process
//	    ▼
//	 finished: the version is sealed
//
// The state stores what processes have reported. Silence depends on the time, so [ModelVersion.TrainingState] derives it.

const (
	// SilenceLimit is how long a running training may be silent before it counts as interrupted.
	SilenceLimit = 5 * time.Minute
	// ResumeLimit is how long a round waits for a silent or interrupted training.
	ResumeLimit = time.Hour
	// JobLease is how long a round waits for a job that is inside it, after the job's last heartbeat.
	JobLease = time.Minute

	maxParameters     = 16 << 10 // bytes
	maxTrainingText   = 2048     // bytes of a link or a problem
	maxTrainingSpaces = 64
	maxJobsInRound    = 1024
)

// TrainingRecord is the record of a version's training. It is replaced, never modified.
type TrainingRecord struct {
	// State is the last one that was reported. A finished training keeps it: see [ModelVersion.TrainingState].
	State loop.TrainingState `cbor:"1,keyasint"`
	// StartedAt and HeardAt are the times of the first and the last report or post of epochs.
	StartedAt int64 `cbor:"2,keyasint"`
	HeardAt   int64 `cbor:"3,keyasint"`
	// Spaces are those that it posts to.
	Spaces    []string `cbor:"4,keyasint,omitempty"`
	HasEpochs bool     `cbor:"5,keyasint,omitempty"`
	// Datasets are the training data as far as the job knows them. Unlike ModelVersion.TrainedOn, they may change.
	Datasets []DatasetName `cbor:"6,keyasint,omitempty"`
	// EvaluatedOn is the evaluation set of its epochs, if that was the set of a campaign's latest round.
	EvaluatedOn *DatasetName `cbor:"7,keyasint,omitempty"`
	// Parameters is a JSON object. Tracker links to the training's page in a tracker, and Problem says why it has failed.
	Parameters string `cbor:"8,keyasint,omitempty"`
	Tracker    string `cbor:"9,keyasint,omitempty"`
	Problem    string `cbor:"10,keyasint,omitempty"`
	// BestEpoch is the epoch whose model the job keeps, or nil for the latest.
	BestEpoch *float64 `cbor:"11,keyasint,omitempty"`
	// DerivedRows counts the outcomes that the seal has taken from the epochs.
	DerivedRows uint64 `cbor:"12,keyasint,omitempty"`
}

// ReportTraining is a heartbeat of a training, and replaces the fields of its [TrainingRecord] that are set. It does not change
// a sealed version. Result: TrainingReported.
type ReportTraining struct {
	Line       string             `cbor:"1,keyasint"`
	Version    string             `cbor:"2,keyasint"`
	Space      string             `cbor:"3,keyasint"`
	State      loop.TrainingState `cbor:"4,keyasint,omitempty"`
	Datasets   []DatasetName      `cbor:"5,keyasint,omitempty"`
	Parameters string             `cbor:"6,keyasint,omitempty"`
	Tracker    string             `cbor:"7,keyasint,omitempty"`
	Problem    string             `cbor:"8,keyasint,omitempty"`
	BestEpoch  *float64           `cbor:"9,keyasint,omitempty"`
}

// VisitRound is the heartbeat of a job that works on a round, or says that it has left. Result: RoundVisited.
type VisitRound struct {
	Campaign string `cbor:"1,keyasint"`
	Round    int    `cbor:"2,keyasint"`
	Job      string `cbor:"3,keyasint"`
	HasLeft  bool   `cbor:"4,keyasint,omitempty"`
}

// Visit is a job's stay in a round.
type Visit struct {
	Job     string `cbor:"1,keyasint"`
	Round   int    `cbor:"2,keyasint"`
	HeardAt int64  `cbor:"3,keyasint"`
}

// EndsAt returns the time at which the job counts as gone.
func (v Visit) EndsAt() time.Time { return time.UnixMicro(v.HeardAt).Add(JobLease) }

// TrainingState returns the state of the version's training, or "" if the version is open and no job has reported one.
func (v *ModelVersion) TrainingState(now time.Time) loop.TrainingState {
	switch {
	case v.Sealed:
		return loop.TrainingFinished
	case v.Training == nil:
		return ""
	case v.Training.State == loop.TrainingRunning && now.Sub(time.UnixMicro(v.Training.HeardAt)) > SilenceLimit:
		return loop.TrainingInterrupted
	}
	return v.Training.State
}

// AwaitedUntil returns the time until which the version's round waits for it. That is zero if its training has ended.
func (v *ModelVersion) AwaitedUntil() time.Time {
	if v.Sealed || v.Training == nil || v.Training.State == loop.TrainingFailed {
		return time.Time{}
	}
	return time.UnixMicro(v.Training.HeardAt).Add(ResumeLimit)
}

// isHeartbeat reports whether a command only shows that a job is alive. The audit log leaves those out.
func (c *Command) isHeartbeat() bool {
	return c.VisitRound != nil || (c.ReportTraining != nil && c.ReportTraining.State == "")
}

func (s *State) reportTraining(c *ReportTraining) Event {
	if r := s.checkReport(c); r != nil {
		return *r
	}
	if v, _ := s.Model(c.Line, c.Version); v.Sealed {
		return TrainingReported{}
	}

	t := s.hearTraining(c.Line, c.Version, c.Space)
	t.Parameters = cmp.Or(c.Parameters, t.Parameters)
	t.Tracker = cmp.Or(c.Tracker, t.Tracker)
	t.BestEpoch = cmp.Or(c.BestEpoch, t.BestEpoch)
	if len(c.Datasets) > 0 {
		t.Datasets = c.Datasets
	}

	// When one rank fails, its launcher ends the others with a signal. The training has still failed.
	followsFailure := t.State == loop.TrainingFailed && c.State == loop.TrainingInterrupted
	if c.State != "" && !followsFailure {
		t.State = c.State
		t.Problem = c.Problem
	}
	return TrainingReported{HasFailed: t.State == loop.TrainingFailed}
}

func (s *State) checkReport(c *ReportTraining) *Refused {
	if r := checkModelVersion(c.Line, c.Version); r != nil {
		return r
	}
	if _, exists := s.Space(c.Space, 0); !exists {
		return notFound("space", c.Space)
	}

	reportable := []loop.TrainingState{"", loop.TrainingRunning, loop.TrainingInterrupted, loop.TrainingFailed}
	switch {
	case !slices.Contains(reportable, c.State):
		return refused(Invalid, "state", "%q cannot be reported", c.State).remedy("a seal finishes a training")
	case len(c.Parameters) > maxParameters:
		return refuseTooLong("parameters", c.Parameters, maxParameters)
	case len(c.Tracker) > maxTrainingText:
		return refuseTooLong("tracker", c.Tracker, maxTrainingText)
	case len(c.Problem) > maxTrainingText:
		return refuseTooLong("problem", c.Problem, maxTrainingText)
	case len(c.Datasets) > maxTrainedOn:
		return refused(Invalid, "datasets", "%d; at most %d are allowed", len(c.Datasets), maxTrainedOn)
	}
	return nil
}

// hearTraining notes that a version's training is alive, and returns a new copy of its record for modification.
func (s *State) hearTraining(line, version, space string) *TrainingRecord {
	v := s.mutableVersion(line, version)
	t := TrainingRecord{State: loop.TrainingRunning, StartedAt: s.logTime}
	if v.Training != nil {
		t = *v.Training
	}

	t.HeardAt = s.logTime
	if !slices.Contains(t.Spaces, space) && len(t.Spaces) < maxTrainingSpaces {
		t.Spaces = append(slices.Clone(t.Spaces), space)
	}
	v.Training = &t
	return &t
}

// hearEpochs notes a post of epochs. A client that reports nothing else thus has a training too.
func (s *State) hearEpochs(p *loop.Post) {
	if v, _ := s.Model(p.ModelLine, p.Version); v.Sealed || s.version < RecordingTrainings {
		return
	}

	t := s.hearTraining(p.ModelLine, p.Version, p.Space)
	t.HasEpochs = true
	if c := s.campaigns[loop.EvaluatedCampaign(p.EvalSet)]; c != nil && t.EvaluatedOn == nil {
		latest := DatasetName{loop.EvaluationSet(c.spec.Name), len(c.rounds)}
		if p.EvalSet == latest.String() {
			t.EvaluatedOn = &latest
		}
	}
}

func (s *State) visitRound(c *VisitRound) Event {
	campaign := s.campaigns[c.Campaign]
	switch {
	case campaign == nil || campaign.deleted:
		return *notFound("campaign", c.Campaign)
	case c.Job == "" || len(c.Job) > maxJob:
		return *refuseLength("job", c.Job, maxJob)
	}

	latest := len(campaign.rounds)
	visits := slices.DeleteFunc(slices.Clone(campaign.visits), func(v Visit) bool {
		return v.Job == c.Job || v.Round < latest || v.EndsAt().UnixMicro() < s.logTime
	})
	if !c.HasLeft && c.Round == latest && len(visits) < maxJobsInRound {
		visits = append(visits, Visit{Job: c.Job, Round: c.Round, HeardAt: s.logTime})
	}
	s.mutableCampaign(c.Campaign).visits = visits
	return RoundVisited{}
}

// Visits returns the stays of jobs in a campaign's rounds, which may have ended. The slice must not be modified.
func (s *State) Visits(campaign string) []Visit {
	if c := s.campaigns[campaign]; c != nil {
		return c.visits
	}
	return nil
}
