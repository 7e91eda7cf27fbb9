package checks

import (
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"hone/dataset/files/export"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// A generator that starts its list again in each call, or that has a fixed seed, gives every block the same labels.
// Few distinct labels alone do not show that: a factor's label is constant within a block, a few classes recur within
// it, and random draws make blocks that overlap only in part.

const (
	// minRepeated is the number of repeated labels below which chance may be the cause.
	minRepeated = 8
	// minDistinctShare is the share of distinct labels above which a block cannot be said to have exhausted them.
	minDistinctShare = 0.75
	// manyLabels makes a block varied even if it has several samples of each.
	manyLabels = 4
	// minRepeatingShare is the share of the overlapping blocks that must be whole repetitions.
	minRepeatingShare = 0.9
)

const textKind = "texts"

var labelSeed = maphash.MakeSeed()

// repetitions has the blocks of each kind of label.
type repetitions map[string]*blocks

// blocks has the hashes of one kind of label, by call of the generator.
type blocks struct {
	labels   [][]uint64
	position map[loop.Place]int // in labels; Index numbers the blocks
}

func (r repetitions) add(example *export.Example, blockSize int) {
	block := example.Place
	block.Index /= uint64(max(1, blockSize))

	for kind, label := range labelsOf(example) {
		if r[kind] == nil {
			r[kind] = &blocks{position: map[loop.Place]int{}}
		}
		r[kind].add(block, maphash.String(labelSeed, label))
	}
}

// labelsOf returns those of a sample's labels that should vary, by their kinds.
func labelsOf(example *export.Example) map[string]string {
	labels := map[string]string{}
	if example.Text != nil && strings.TrimSpace(*example.Text) != example.Class {
		labels[textKind] = *example.Text
	}
	if texts := findTexts(example.Row); len(texts) > 0 {
		labels[textKind] = fmt.Sprint(texts)
	}
	if len(example.Objects) > 0 { // without their classes, which may come from a factor
		boxes := lists.Map(example.Objects, func(o annotation.Object) annotation.Box { return o.Box })
		labels["boxes"] = fmt.Sprint(boxes)
	}
	for _, kind := range []string{"boxes", "keypoints", "masks"} {
		if digest, exists := example.LabelFiles[kind]; exists {
			labels[kind] = digest.String()
		}
	}
	return labels
}

func (b *blocks) add(block loop.Place, label uint64) {
	i, exists := b.position[block]
	if !exists {
		i = len(b.labels)
		b.position[block] = i
		b.labels = append(b.labels, nil)
	}
	b.labels[i] = append(b.labels[i], label)
}

func (r repetitions) warnings() map[string]string {
	warnings := map[string]string{}
	for kind, b := range r {
		all := slices.Concat(b.labels...)
		distinct := len(lists.Set(all))
		isConstant := distinct == 1 && len(b.labels) > minRepeated
		if !isConstant && countRepeated(b.labels) < max(minRepeated, len(all)/4) {
			continue
		}

		remedy := "If it has a fixed seed, pass it {seed}."
		if kind == textKind {
			remedy = "If it reads a list such as words.txt, write {lines=words.txt} in place of that path, " +
				"which gives each call its own lines. " + remedy
		}
		warnings[kind] = fmt.Sprintf("The generator writes the same %s in each call: %s distinct among %s samples. %s",
			kind, humanize.Thousands(distinct), humanize.Thousands(len(all)), remedy)
	}
	return warnings
}

// countRepeated returns the number of samples in the blocks that repeat a varied block, or a part of it. It returns 0 if
// blocks also overlap in other ways, as they do by chance.
func countRepeated(blocks [][]uint64) (samples int) {
	lists.SortByDescending(blocks, func(block []uint64) int { return len(block) })
	firstBlock := map[uint64][]uint64{} // by label
	var overlapping, repeating float64

	for _, block := range blocks {
		if len(block) == 1 { // one label says nothing
			break
		}

		shared, overlaps := lists.First(block, func(label uint64) bool { return firstBlock[label] != nil })
		if overlaps {
			overlapping++
		}
		if overlaps && repeats(block, firstBlock[shared]) {
			repeating++
			samples += len(block)
		}

		for _, label := range block {
			if firstBlock[label] == nil {
				firstBlock[label] = block
			}
		}
	}

	if repeating < minRepeatingShare*overlapping {
		return 0
	}
	return samples
}

// repeats reports whether an original block is varied, and has each label at least as often as another block.
func repeats(block, original []uint64) bool {
	surplus := map[uint64]int{}
	for _, label := range original {
		surplus[label]++
	}
	isVaried := len(surplus) >= manyLabels || float64(len(surplus)) > minDistinctShare*float64(len(original))

	for _, label := range block {
		surplus[label]--
	}
	return isVaried && slices.Min(slices.Collect(maps.Values(surplus))) >= 0
}
