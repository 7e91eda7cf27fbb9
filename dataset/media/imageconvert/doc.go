// Package imageconvert re-encodes an image as the type that a training script reads.
package imageconvert
