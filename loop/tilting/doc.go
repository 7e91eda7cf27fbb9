// Package tilting fits the accumulating tilt: each round adds one step to the previous round's log odds.
//
// A step is a regression of the ranks of sample scores on the factors. If the scores compare real examples with
// samples, the steps are mirror descent on the difference between the two distributions, and they end at a match.
//
//   - step.go: [Step], and the size of a step
//   - grid.go: the cells on which log odds are kept, and their conversion from and to a tilt
//   - regression.go: the effects of the factors on one set of scores
//   - clusters.go: the correlation of samples that share a block or a sticky value
//   - labels.go: the protection of factors that determine labels
//   - shape.go: the factors in which real images may make the classes differ
//   - failures.go: the regions in which samples fail, which a step avoids
//   - forgetting.go: the discount of earlier steps, in campaigns that follow deployment
//
// A stratum is a level of the factor within which scores are ranked, typically the class. A cell is a level or, for a
// numeric factor, a part of a bin. The package is pure, and its only state is the previous round's tilt.
//
// # Failure modes
//
// Scores that say nothing leave the tilt as it is. Scores that never vanish, such as a fixed measure of quality, move
// it in ever smaller steps towards their maximum; the floor keeps every level drawable.
//
// With Budget.Forget, scores that stop or say nothing let the tilt fade instead, except in a tilt by likeness. Steps
// then balance the discount, so the samples end short of a match or a maximum.
//
// # Rules guarded here
//
// I4: stored rounds are replayed, so a change to any result needs a new field or revision of [space.Budget].
package tilting
