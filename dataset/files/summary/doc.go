// Package summary interprets the aggregated results that trainers write: classification reports, confusion matrices,
// tables of metrics by class, logs, and printed lines.
//
// Reading has two steps, so that every kind of summary works in every kind of file:
//
//	text, JSON, .npy, cells ─▶ Table ─▶ Summary
//
// The first step only finds cells. In the second, a [Reader] decides what they mean. A [Summary] has counts of
// examples, metrics of classes, and metrics of the whole set.
//
// # Failures
//
// A method returns nil for input that it does not recognise, and an error for input that it recognises but cannot
// read with confidence. An assumption that nothing confirms becomes one of the [Remarks].Doubts, so that a file's other
// table can take its place. Both name the setting that decides the question. A row or column of totals never counts as
// a class. No printed table takes the place of an unreadable one without an error or a doubt.
//
// The package does no I/O.
package summary
