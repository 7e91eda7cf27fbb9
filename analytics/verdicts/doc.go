// Package verdicts compares two sides' models on one evaluation set, paired by example. Every
// command and page that states such a difference computes it here.
//
// A side is a list of model versions, one per training run. Side 0 is the control, and side 1 is compared with it. An
// example is paired if both sides were evaluated on it. A group is a set of examples that are not independent of each
// other; an example that names no group is a group of its own. The target is the distribution of scenarios in
// deployment.
//
// # What it owns
//
//	Newest ─▶ Model ─▶ Request ─▶ Compare ─▶ Result ─▶ Explain ─▶ Verdict
//
// [Request.Compare] ranks the evaluation sets, held-out sets first, and counts the outcomes of the examples
// that both sides were evaluated on. An example counts with all its rows, so a detector's false detections count
// although the other model has no such rows. A space's criterion replaces accuracy by another figure. [Campaigns] does
// all of this through the API; package experiments chooses the campaigns of a verdict. [Request.BySlice] tests the
// slices, and [Request.Examples] lists the examples behind a result, a page at a time. [Request.Confusion] counts
// labels against predictions. The package reads only by SQL, and stores nothing. The queries of NAME.go are in
// NAME.sql, and [Rows] reads their results by column name.
//
// A figure that stands alone for a model comes from real examples, if there are any: [Request.PreferReal] chooses
// them, and [Request.Headline] finds a campaign's newest model that has some. [Request.Impact] compares the models of
// two datasets, and [Versions] two models for a deployment gate, with the tests of package losses.
// Verdicts of experiments need a held-out set instead.
//
// # Failures
//
// Models that cannot be compared cause a [*loop.Error], which names the cause and a remedy. Whatever weakens a
// comparison without preventing it is listed in [Result].Warnings.
//
// # Invariants guarded here
//
// No result mixes evaluation sets, or counts an example for only one side, unless it is marked as unpaired. A set that
// steers is never called held out. No interval or conclusion leaves out the variation between training runs, or the
// earlier looks at an experiment. No side wins because it lacks outcomes, and no gate passes a model on a set that
// was trained on, or beside a set that cannot be paired. Totals never count as examples, and counts
// are never paired. Names are quoted in SQL.
package verdicts
