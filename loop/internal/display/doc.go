// Package display formats numbers and lists for the error messages and explanations of package loop and its
// subpackages.
//
// Explanations are stored in rounds, which must replay byte for byte (I4), so the formats must not change.
package display
