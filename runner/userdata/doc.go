// Package userdata reads the user's own data for an operation: the photographs that steer, the labels and earlier
// samples that are trained on, and the evaluation data. [Data] says what it has read before anything is generated, and
// checks the data of every training. Each subpackage has one kind of data.
//
// # Failures
//
// An error names the key of hone.yaml whose data are unusable. Erased examples and test images among the training data
// are errors too.
package userdata
