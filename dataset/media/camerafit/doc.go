// Package camerafit finds the ranges of the camera's parameters that make a generator's renders resemble photographs.
// It needs no labels and no server, and reuses a few renders for thousands of settings.
//
// # Method
//
// The fit is indirect inference (Gouriéroux, Monfort and Renault 1993). Each step applies settings from the current
// ranges to the renders, and learns to estimate each parameter from an image. It then moves each range, so that the
// estimates for the photographs get the same mean and variance as those for the simulated images.
//
// Two properties keep enough variety. A range is as wide as the photographs' estimates vary, whereas a search for the
// most similar images narrows towards the most typical ones. And a parameter that images do not reveal has an
// estimate that explains nothing, and so keeps its moderate starting range.
//
// Images of a medium size are fitted twice: thumbnails give the framing, tone and colour, and crops at full resolution
// give the blur, noise and compression. In large images, that method takes the scene's content for the camera's effects,
// so it fits at most their framing. Their appearance is measured directly.
//
// Related work: Sensor Transfer (Carlson et al., arXiv 1809.06256) trains a network to fit such effects to real images.
//
//   - parameters.go: the starting ranges, the user's options, and the factors of the result
//   - fit.go: [Fit] and its steps
//   - hint.go: [IsPromising], which decides cheaply whether to recommend a camera
//   - checks.go: when the camera, or its framing, is left out
//   - traces.go, sensor.go: the measurements of large images, and the effects that follow from them
//   - images.go: thumbnails and crops
//   - estimates.go: the estimate of one parameter
//
// # Failures
//
// [Fit] fails without a readable render or without enough photographs. Its result may differ between CPUs, which is
// why the caller stores it in a space.
package camerafit
