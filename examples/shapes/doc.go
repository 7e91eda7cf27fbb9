// Package shapes is the demo's synthetic image world and its training job. It is an example of the code that a user of
// Hone would write in Go.
//
// # What it owns
//
// space.yaml describes the factors of a 16 x 16 grayscale image of a part: rotation, background, shape, light and so
// on. A [Renderer] draws the image of a scenario, and [Generator] adapts it to the interface of Hone's workers. A
// [Learner] is a small neural network that classifies the shape in an image. [RunTrainer] is a training job: it reads
// dataset versions, tests each sample, trains on it and posts the outcomes, using only the public HTTP API.
// [TrainOnFolder] and [Learner.PredictFolder] are the commands of a project, and use only files.
//
// # The world is designed to favour the method
//
// In four rare conjunctions of levels (see world.go) the image shows a decoy at full strength and the true shape only
// as a weak cue. A network is misled until it has seen enough such images. A fifth conjunction saturates the sensor and
// is unlearnable. All five planted slices are axis-aligned and of order three at most, which is the most favourable
// case for a search over conjunctions. Good results here show that the mechanism works where such slices exist; they do
// not show that real data has them. The null world has no planted slices, so there is nothing to find.
//
// # Separation from the ground truth
//
// The training jobs and the learner see only images, labels, recorded conditions, importance weights and manifests.
// They use neither the renderer, nor world.go, nor Hone's decision code; a test enforces this.
//
// # Failures and invariants
//
// NewRenderer rejects a space with a level that it cannot draw. An image depends only on the world, the scenario and
// the seed (C5), so the same sample name gives the same bytes on any worker, and the generator declares itself
// deterministic (C12). One seed in 200 deliberately gives a corrupt, uniformly gray image, which a gate should reject
// (C4).
package shapes
