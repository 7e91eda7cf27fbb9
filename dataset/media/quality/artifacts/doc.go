// Package artifacts scores four faults of generated images: noise, checkerboard patterns, banding and repeated patches.
//
// # What it owns
//
// [New] converts an image to an [Image], whose methods return the scores. A higher score is worse. The package sets no
// thresholds, because valid scores differ by an order of magnitude between classes and between slices.
//
// A level is 1/255 of white at every bit depth. Colours are composited over black, and wholly transparent pixels count
// neither as noise-free nor as a used level. Time and memory are linear in the number of pixels.
//
// # Failures
//
// There are none. An image that is too small for a score, or has no visible pixel, scores 0.
package artifacts
