// Package promotion derives from the history of a nightly loop which model is in production, and what a person should
// do. It is pure, so hone night, the alerts and the web UI agree.
//
// [Replay] reads the entries. [Standing.Decide] has the rule: a model is promoted unless it is significantly worse than
// the champion on any real set, or than the best earlier model on the fixed set, or has lost a class.
// [Standing.Deployed] is the model in production, which is the champion once its deployment has succeeded.
// [Standing.Fate] is what has become of any model, [CurrentFigure] how good production is, and [Standing.ChangeDay] the date
// of a change of the photographs.
//
// # Rules guarded here
//
// C51: only the history decides which model is in production.
package promotion
