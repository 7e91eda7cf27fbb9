// Package plan has the decisions of a nightly loop. Each is a function of the loop's [History], of the project's
// [Settings], and of facts that the caller has read tonight. The package does no I/O, and reads no clock.
//
//   - history.go: which night may be run, and what a repeated night keeps
//   - photographs.go: which photographs are tonight's, and whether they have changed
//   - samples.go: the campaign and the round of tonight's samples, and the datasets to train on
//   - log.go: the recent photographs, with the predictions that were made before anybody had labelled them
//   - labels.go: the budget of labels, and the draw from two strata
//   - answers.go: the weights of the answers, and production's figures
//   - task.go, classifier.go, detector.go: each kind of model's figure, its lead over another, and its lost classes
//   - vanished.go: whether a class is lost, or was only a mistake of production
//   - teacher.go: whether the model is trained on the teacher's guesses
//   - gate.go: which models are compared on the fixed set, and which losses count
//   - challengers.go: the earlier models that the answers compare with production, and may put in its place
//   - production.go: which model a person's action puts into production, and when it is deployed
//
// [hone/analytics/verdicts/promotion] replays the history, and has the final rule on a model. The server's alerts and pages share
// that package. [hone/runner/night/steps] reads the facts and acts on the decisions, and its tests simulate whole years.
//
// Derive a new fact from the history if you can. A counter in the [Terms] is stored half updated if a night fails.
package plan
