package state

import "slices"

// checkable lists the commands that call [State.accept] before their first write. Deletions have [State.CheckDelete].
var checkable = []string{
	"PutSpace", "PutPolicy", "CreateCampaign", "ChangeAssets", "RegisterClasses", "SealModel", "Publish", "Revoke", "RecordReviews",
	"SteerCampaign", "ExtendCampaign", "AdoptPolicy", "AdoptSpace", "RetireDataset", "ChangeGates", "ChangeTerms", "SteerWorker",
	"SetBudget", "PutWebhook", "Import", "ProposeRound", "RuleProposal", "CreateTokens", "EndTokens", "AssignOwner", "RegisterNode",
	"VoidOutcomes", "FinishRank", "NoteTraining",
}

// accepted is the panic that ends a [State.Check].
type accepted struct{}

// accept marks the point at which a command has passed its checks, and begins to write.
func (s *State) accept() {
	if s.checking {
		panic(accepted{})
	}
}

// Check returns the event with which Apply would refuse a client's command at the time now, or nil. The leader then
// answers without a log entry (C33). Check runs the code of Apply up to its first write, so it only reads the state.
func (s *State) Check(c *Command, now int64) Event {
	if c.Append == nil && (c.By == nil || !slices.Contains(checkable, c.By.Command)) {
		return nil
	}
	defer func() {
		if p := recover(); p != nil && p != (accepted{}) {
			panic(p)
		}
	}()
	trial := *s
	trial.checking, trial.last = true, max(s.last, now)
	switch e := trial.applyClaiming(c).(type) {
	case Refused:
		return e
	case Appended:
		if !slices.ContainsFunc(e.Posts, func(a PostAnswer) bool { return a.Refused == nil }) {
			return e
		}
	}
	return nil
}
