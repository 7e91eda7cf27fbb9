// Package predictions reads what a model has made of some images: a class and a margin for each image, or its boxes.
// Nights, runs and `hone outcomes push` all read their detections and their classifiers' tables with it.
//
//	file or folder ─▶ rows ─▶ each image's two best scores ─▶ classes
//
// Its files follow those steps:
//
//   - source.go, json.go, parquet.go: [Source], which streams the rows and finds the image of each
//   - images.go: [Images], which decides for a whole table whether it has IDs or the names of files
//   - value.go: the lists and objects within a cell, as JSON, Python, NumPy and PyTorch print them
//   - layout.go: what the columns mean
//   - classifier.go, ranking.go: [Classifier], which keeps a few numbers for each image
//   - margins.go, numbering.go: the margins, and the classes for which numbers stand
//   - refusals.go: what an ambiguous table lacks
//   - detector.go, boxes.go: [Detector], and the ways in which a row states a box
//
// # Failures
//
// A file that is malformed, is too large or names no image is an error, and so is a detection in an unknown image. If
// only the classes are ambiguous, the table has its margins, and [Table].Unclear says what to add. A model's poor
// answers can make a clear layout look ambiguous, so the [Findings] of one table settle the later tables of the same
// command.
package predictions
