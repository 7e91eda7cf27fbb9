package plan

// This file decides whether a class that tonight's model no longer predicts was ever there. Production's predictions on
// unlabelled photographs are no truth: a better model also drops the classes that production predicts wrongly.

const (
	// The answers refute a class if they cover minToRefute of production's claims, and at most one in claimsPerHit is right.
	minToRefute  = 3
	claimsPerHit = 5
	// A class is rare if it has under rareShare of the predictions that it would have among equally frequent classes.
	rareShare = 0.5
	// A model keeps a class if it finds over minKeptRecall of the fixed set's examples of that class.
	minKeptRecall = 0.5
)

// classRecord is what is known of a class that has vanished from the predictions for unlabelled photographs.
type classRecord struct {
	// claims counts production's predictions of the class for answered photographs, and hits the right ones.
	claims, hits int
	// isAnswered is set if a recent answer has the class.
	isAnswered bool
	// share is that of the class among production's predictions, and classes is the number of all classes.
	share   float64
	classes int
	// recall is that of tonight's model on the fixed set. It is 0 if that is unknown.
	recall float64
}

// wasMistaken reports whether production's predictions of the class were errors, so that no class is lost. A model may
// keep a class on an old fixed set and lose it on the camera, so that set excuses only the loss of a rare class that no
// answer has.
func (r classRecord) wasMistaken() bool {
	isRefuted := r.claims >= minToRefute && r.hits*claimsPerHit <= r.claims
	isRare := r.share*float64(r.classes) < rareShare
	return isRefuted || (isRare && !r.isAnswered && r.recall > minKeptRecall)
}
