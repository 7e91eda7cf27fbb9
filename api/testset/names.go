// Package testset describes the datasets in which hone run and hone night store a project's test images, and a
// detector's errors on them (C53). These datasets are only shown: no outcome has the digest of their samples, and no rule
// reads them.
package testset

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
)

const (
	imagesSuffix = ".test-images"
	errorsSuffix = ".test-errors"
	// With a suffix, the parts of a name have at most 63 bytes.
	maxSubjectBytes = 28
	maxSetBytes     = 22
)

var (
	plainSubject = regexp.MustCompile(`^[\w-]+$`)
	plainSet     = regexp.MustCompile(`^[\w-]+(@\d+)?$`)
	punctuation  = regexp.MustCompile(`[^\w-]`)
)

// Images returns the name of the dataset with the images of an evaluation set, which may have a version. subject is an
// experiment or a nightly loop: within one, an example's name always means the same image. Each sample has the name
// that the outcomes use.
func Images(subject, evalSet string) string { return stem(subject, evalSet) + imagesSuffix }

// Errors returns the name of the dataset with the [DetectorErrors] on a set. Each sample has a model's name.
func Errors(subject, evalSet string) string { return stem(subject, evalSet) + errorsSuffix }

// ErrorsBeside returns the dataset of errors that belongs to a dataset of images.
func ErrorsBeside(images string) (dataset string, isOfImages bool) {
	stem, isOfImages := strings.CutSuffix(images, imagesSuffix)
	return stem + errorsSuffix, isOfImages
}

// Is reports whether a name has the form of those that [Images] and [Errors] return.
func Is(dataset string) bool {
	return strings.HasSuffix(dataset, imagesSuffix) || IsErrors(dataset)
}

// IsErrors reports whether a name has the form of those that [Errors] returns.
func IsErrors(dataset string) bool { return strings.HasSuffix(dataset, errorsSuffix) }

// IsOf reports whether a dataset is one of a subject's.
func IsOf(dataset, subject string) bool {
	return Is(dataset) && strings.HasPrefix(dataset, shortened(subject, plainSubject, maxSubjectBytes)+".")
}

func stem(subject, evalSet string) string {
	set := strings.ReplaceAll(shortened(evalSet, plainSet, maxSetBytes), "@", ".")
	return shortened(subject, plainSubject, maxSubjectBytes) + "." + set
}

// shortened keeps a plain text of up to maxBytes. Any other text ends with a digest, so that it stays distinct.
func shortened(text string, plain *regexp.Regexp, maxBytes int) string {
	if plain.MatchString(text) && len(text) <= maxBytes {
		return text
	}
	digest := sha256.Sum256([]byte(text))
	suffix := fmt.Sprintf("-%x", digest[:4])
	return fmt.Sprintf("%.*s%s", maxBytes-len(suffix), punctuation.ReplaceAllString(text, "-"), suffix)
}
