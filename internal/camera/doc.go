// Package camera changes a generated image as a camera would: its framing, sharpness, tone, colour, light, noise and
// compression. A worker applies it after the generator, with the parameters that the sample's scenario sets.
// [space.CameraParameters] lists the parameters, and docs/camera.md describes them.
//
//   - sample.go: [Apply], and the role of each of a sample's files
//   - positions.go: the files that may hold positions in an unknown format
//   - framing.go, objects.go, array.go: the geometry of images, of boxes and keypoints, and of NumPy arrays
//   - effects.go: everything but the geometry
//   - raster.go, png.go: pixels as files store them
//
// # Determinism
//
// Equal files, settings and seeds give equal bytes on every machine (I4), and a golden test pins them. So the code uses
// only +, -, *, / and square roots, which IEEE 754 defines exactly. Every product that is then added is converted
// explicitly, mostly by mulAdd, because the compiler would otherwise fuse the two operations on some CPUs.
//
// # Failures
//
// A sample without a readable image is an error. If a file cannot follow the framing, [Apply] keeps the sample's
// geometry, applies the other parameters, and returns the reason.
package camera
