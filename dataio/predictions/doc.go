// Package predictions reads what a model has made of images that have no labels: a class and a margin for each image, or its
// boxes.
//
//	file or folder ─▶ rows ─▶ each image's two best scores ─▶ classes
//
// Its files follow those steps:
//
//   - source.go, json.go, parquet.go: [Source], which streams the rows and finds the image of each
//   - value.go: the lists and objects within a cell, as JSON, Python, NumPy and PyTorch print them
//   - layout.go: what the columns mean
//   - classifier.go, ranking.go: [Classifier], which keeps a few numbers for each image
//   - margins.go, numbering.go: the margins, and the classes for which numbers stand
//   - refusals.go: what an ambiguous table lacks
//   - detector.go, boxes.go: [Detector], and the ways in which a row states a box
//
// # Failures
//
// A file that is malformed, is too large or names no image is an error. If only the classes are ambiguous, the table has
// its margins, and [Table].Unclear says what to add. A model's poor answers can make a clear layout look ambiguous, so
// the [Findings] of one table settle the later tables of the same command.
package predictions
