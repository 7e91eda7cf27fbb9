// Package labels has the routes for labelling: requests for labels, and people's answers.
//
// Both are in the replicated state. The handlers check the syntax of names, predictions and answers. The state machine
// checks whatever depends on earlier requests and labels, and so resolves races between authors. Package deletions
// erases them.
//
// Pages read a request in filtered lists, and reserve its open examples. Reservations and the comparisons of answers
// with predictions are only in memory.
//
// A request for a dataset version is checked against that version's examples, which only the view knows. Its answers
// are published on demand, with copies of their examples' files: see [Publish].
//
// Rules enforced here: C40 (an answer is one class, "none of these" or one annotation), C39 (reads use the
// caller's view).
package labels
