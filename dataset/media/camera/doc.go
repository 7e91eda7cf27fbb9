// Package camera changes a generated image as a camera would: its framing, sharpness, tone, colour, light, noise and
// compression. A worker applies it after the generator, with the parameters that the sample's scenario sets.
// [space.CameraParameters] lists the parameters, and docs/reference/camera.md describes them.
//
//   - apply.go: [Apply], and when one sample keeps its geometry
//   - sample.go: the role of each of a sample's files
//   - labels.go: [Labels], which judges a set of samples for the fit and for warnings
//   - texts.go, factors.go, words.go: which values and factors are classes
//   - framing.go, objects.go, layer.go, array.go: the geometry of images, of boxes and keypoints, and of masks
//   - effects.go: everything but the geometry
//   - raster.go, png.go: pixels as files store them
//   - jpeg.go, band.go, dct.go: JPEG files, and the errors of JPEG compression
//   - kernels.go: arithmetic on whole rows, with AVX2 if the CPU has it
//
// # Labels
//
// Classes, identifiers, boxes, keypoints, masks and depth maps stay true under a framing. Every other label is in
// doubt: a fit then adds no framing factor unless the user asks for it. So [Apply] takes a framing factor for consent,
// and ignores it only at an obstacle, which is a file that may hold positions that the camera cannot move.
//
// # Determinism
//
// Equal files, settings and seeds give equal bytes on every machine (I4), and golden tests pin them. So the code uses
// only +, -, *, / and square roots, which IEEE 754 defines exactly. Every product that is then added is converted
// explicitly, mostly by mulAdd, because the compiler would otherwise fuse the two operations on some CPUs.
//
// # Failures
//
// A sample without a readable image is an error. If a file cannot follow the framing, [Apply] keeps the sample's
// geometry, applies the other parameters, and returns the reason.
package camera
