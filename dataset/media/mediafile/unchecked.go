package mediafile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/dataset/media/callfiles"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

var (
	// imageGates are the built-in gates that need a sample's image.
	imageGates = strings.Fields("format blank labels artifacts alignment privacy likeness")
	// textExtensions are those of labels and text, which have gates of their own.
	textExtensions = strings.Fields("json jsonl txt csv tsv xml yaml yml toml md html cls log py sql")
	// decodedExtensions are those of further files that the gate media reads. Of HEIF, AVIF and JPEG 2000, it checks
	// only the length.
	decodedExtensions = strings.Fields("wav pbm pgm ppm pnm")
	// frameNumber matches what tells the files of a series apart.
	frameNumber = regexp.MustCompile(`\d{3,}`)
)

// NeedsImage reports whether a gate is a built-in one that reads a sample's image.
func NeedsImage(gate string) bool { return slices.Contains(imageGates, gate) }

func isOwnGate(gate string) bool {
	return !NeedsImage(gate) && gate != Gate && gate != loop.DuplicatesGate
}

// Unchecked returns a warning that names the kinds of a sample's files that none of the gates checks, and how to check
// them; or "". It leaves out the image, its mask, labels and text. The members need only names. A gate may be given as
// NAME@VERSION.
func Unchecked(members []loop.Member, gates []string) string {
	gates = lists.Map(gates, humanize.Unversioned)
	image, _ := annotation.MainImage(members)
	var readable, others []string
	for _, m := range callfiles.Without(members) {
		name := frameNumber.ReplaceAllString(m.Ext, "*")
		switch {
		case m.Ext == image.Ext || annotation.KindOf(m.Ext) == annotation.Mask || IsText(m):
		case KindOf(m) != "" || imagefile.HasExtension(m.Ext) || hasExtension(m.Ext, decodedExtensions):
			readable = lists.AppendUnique(readable, name)
		default:
			others = lists.AppendUnique(others, name)
		}
	}

	const maxNames = 12
	hasOwnGate := slices.ContainsFunc(gates, isOwnGate)
	var sentences []string
	if readable != nil && !slices.Contains(gates, Gate) {
		subject := "No gate"
		if hasOwnGate {
			subject = "No built-in gate"
		}
		sentences = append(sentences, fmt.Sprintf(
			`%s checks %s. Add the gate %s: write "gates: [%s]" in the campaign's file, or pass --gates to hone make.`,
			subject, humanize.List(humanize.Abbreviate(readable, maxNames)), Gate, strings.Join(append(gates, Gate), ", ")))
	}
	if others != nil && !hasOwnGate {
		sentences = append(sentences, fmt.Sprintf(
			`No gate reads %s. Write one, and add it to hone.yaml: "gates: {NAME: python3 gate.py}". See docs/gates.md.`,
			humanize.List(humanize.Abbreviate(others, maxNames))))
	}
	return strings.Join(sentences, " ")
}

// IsText reports whether a file is named like labels or text.
func IsText(m loop.Member) bool { return hasExtension(m.Ext, textExtensions) }

// WithGate returns the gates of a new campaign that lists some. The gate media comes last unless it is listed, so that
// a listed gate still gives the reason for the samples that it rejects.
func WithGate(gates []string) []string { return lists.AppendUnique(slices.Clone(gates), Gate) }

// CannotRead marks the reason of a gate that has rejected a sample because of the kind of its files. No retry helps.
const CannotRead = "the gate cannot read "

// InPlaceOfImage says which file a sample has in place of an image, beginning with [CannotRead]; or it returns "".
func InPlaceOfImage(members []loop.Member) string {
	if m, ok := StandIn(members); ok {
		return CannotRead + m.Ext + " without the gate " + Gate
	}
	isUnknown := func(m loop.Member) bool { return !IsText(m) && !imagefile.HasExtension(m.Ext) }
	if m, ok := lists.First(callfiles.Without(members), isUnknown); ok {
		return CannotRead + m.Ext
	}
	return ""
}

// Named returns members that have only names.
func Named(names []string) []loop.Member {
	return lists.Map(names, func(name string) loop.Member { return loop.Member{Ext: name} })
}
