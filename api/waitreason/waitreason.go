// Package waitreason has the phrases of a campaign's field Waiting that clients recognise, beside those of package api.
// Clients compare them, so they never change.
package waitreason

import "strconv"

const (
	// FirstRound is the whole phrase of a campaign without a round.
	FirstRound = "its first round"
	// Retry begins the phrase of a unit, or of a step of the leader, that has failed.
	Retry = "another try"
	// TooFull follows the name of a disk that has no room for samples. A worker's field Idle has it too.
	TooFull = " is too full "
	// SealedModel is followed by the name of a model line.
	SealedModel = "a sealed version of model line "
	// SignOff is followed by the number of slices. It may follow another phrase.
	SignOff = "sign-off (slices: "
)

// Publication returns the phrase of a round whose samples are complete.
func Publication(round int) string { return "round " + strconv.Itoa(round) + " to be published" }

// Evidence returns the phrase of a published round that lacks nothing but the next decision.
func Evidence(round int) string { return "the evidence of round " + strconv.Itoa(round) }
