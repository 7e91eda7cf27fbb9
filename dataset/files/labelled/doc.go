// Package labelled reads a folder of labelled real examples that are to be mixed into training data, and helps to fill
// such a folder. Package realdata chooses its images and labels.
//
//   - set.go: [Read], and the content of an example
//   - layouts.go: objects, classes, texts and masks
//   - tables.go: the rows of tables
//   - convert.go: [Convert], which gives an image the samples' file type
//   - choose.go: [Choose], which selects varied photographs without a model
//   - answers.go: [WriteAnswers], which stores the answers of a label request in the folder
//
// # Failures
//
// [Read] reads every example once, so that a damaged file fails before any training. It keeps only labels and digests. An example
// that has changed since then is an error, because all arms of an experiment must train on the same ones.
package labelled
