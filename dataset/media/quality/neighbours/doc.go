// Package neighbours compares images by their downscaled pixels: the distance to the nearest references of a class
// ([Classes]), the copy ratio against a set of records ([Records]), the maximum mean discrepancy of two weighted sets
// ([MMD]), and how much each sample of a set resembles real images in its [Views] ([Compare] in each, [Real] overall).
//
// Every image is first reduced to a [Thumbnail], so time and memory per reference do not depend on the image's size.
// Searches are linear in the number of references. Results depend only on the inputs and their order.
//
// Luma is an image's brightness, and chroma its colour differences. A plane is a square of either, in row-major order.
//
// The package has no failure modes, and gives no verdict on a sample: package gate calibrates those (C30).
package neighbours
