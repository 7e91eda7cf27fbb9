// Package overlap finds test examples that have steered a campaign, or that a model has trained on. It compares
// contents, because the same image often has another name in each folder and dataset.
//
// [Tests] compares the data of each training with those under validation and ground_truth. Afterwards, [Checker] adds
// the examples that only a model's outcomes name, and the jobs that read their samples from the server.
package overlap
