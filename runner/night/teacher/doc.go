// Package teacher classifies a nightly loop's unlabelled photographs, with a ridge regression on embeddings of images.
// The package does no I/O. [hone/runner/night/plan] decides whether a model is trained on the teacher's guesses.
//
//   - ridge.go: the regression, and the choice among several views of the images
//   - edges.go: an embedding of small crops that needs no pretrained encoder
package teacher
