// Package checks finds the faults of training data that would make a verdict wrong.
//
// # Missing labels
//
// [LabelWarnings] finds labels that are missing, or that repeat with each call of the generator. It reads only the
// index of the training data, and keeps a hash of each label.
//
// # Test examples that are not held out
//
// A test example must neither have steered a campaign, nor have been trained on. The checks compare contents, because
// the same image often has another name in each folder and dataset.
//
// [Tests] compares the data of each training with those under validation and ground_truth, and with the [NamedTests].
// Afterwards, [Checker] adds the examples that only a model's outcomes name, and the jobs that read their samples from
// the server. A set with a copy in the training data decides nothing.
//
// # Cost
//
// [Tests] caches what it has computed of each image by the file's content, so a night decodes only new images.
package checks
