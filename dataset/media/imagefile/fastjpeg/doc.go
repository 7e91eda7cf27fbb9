// Package fastjpeg decodes the most common JPEG files faster than image/jpeg, to exactly the same image.
//
// # What it owns
//
// [Decode] handles baseline files with one scan: grey, or YCbCr with the subsampling 4:4:4, 4:2:2, 4:4:0 or 4:2:0. It
// needs AVX2. Stored fingerprints and scores depend on every bit of the pixels, so its inverse DCT has the arithmetic
// of image/jpeg, and a test compares the two. [Preview] reads such a file without that transform.
//
// # Failures
//
// There are no errors. Decode declines a file that is unusual or damaged in any way, and the caller passes that to
// image/jpeg. The caller must limit the number of pixels.
package fastjpeg
