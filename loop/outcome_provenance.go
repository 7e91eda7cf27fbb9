package loop

import (
	"crypto/sha256"
	"slices"
	"strings"
)

// MadeRun records the generator and the gates of a range of committed samples of one component.
type MadeRun struct {
	Round, Component int
	// First and Last are inclusive sample indices.
	First, Last uint64
	// Generator is NAME@VERSION, and Gates is as in [SampleRow].
	Generator, Gates string
}

// SharedSample is a sample whose content is also in another split.
type SharedSample struct {
	Place Place
	// With names the campaign, or the imported dataset (NAME@VERSION), that has the same content.
	With string
}

// ContentDigest hashes a sample's model input, ignoring labels and file names, to detect the same image in another
// dataset. A member is one of the sample's files. The input is the member image.*, else the largest non-label member,
// else a .txt member. The digest is zero if the sample has no such member.
func ContentDigest(members []Member) Digest {
	inputs := InputMembers(members)
	if inputs == nil {
		return Digest{}
	}
	best := slices.MaxFunc(inputs, func(a, b Member) int { return len(a.Bytes) - len(b.Bytes) })
	return sha256.Sum256(best.Bytes)
}

// InputMembers returns the members that are a model's input: those named image.*, else all but labels and .txt files,
// else the .txt files. It returns nil if there are none.
func InputMembers(members []Member) (inputs []Member) {
	// Keep the members of the highest rank. Starting at 1 leaves out those of rank 0.
	best := 1
	for _, m := range members {
		switch rank := inputRank(m); {
		case rank > best:
			inputs = []Member{m}
			best = rank
		case rank == best:
			inputs = append(inputs, m)
		}
	}
	return inputs
}

// inputRank is higher for a member that is more likely the model's input, and 0 for a label or an empty member.
func inputRank(m Member) int {
	words := strings.Split(m.Ext, ".")
	last := words[len(words)-1]
	hasLabelFormat := slices.Contains([]string{"json", "xml", "yaml", "yml", "cls"}, last)
	labelPrefixes := []string{"label", "mask", "seg", "depth", "class", "annotation"}
	hasLabelName := slices.ContainsFunc(labelPrefixes, func(prefix string) bool {
		return strings.HasPrefix(m.Ext, prefix)
	})

	switch {
	case len(m.Bytes) == 0, hasLabelFormat, hasLabelName:
		return 0
	case last == "txt":
		return 1
	case words[0] == "image":
		return 3
	}
	return 2
}
