package export

import (
	"fmt"
	"os"
	"path/filepath"

	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file tells the user of masks that a trainer may misread.

// askAboutMask says once that each value of a mask has become one object, although it may mean something else.
func (e *Export) askAboutMask(owner string, doubt annotation.MaskDoubt) {
	if doubt.Reason == "" {
		return
	}

	sentence := humanize.Printable(fmt.Sprintf(
		"In the mask of %s, %s. Each value is exported as one object. For a project, %s.",
		owner, doubt.Reason, annotation.MaskRemedy))
	if doubt.IsSlight {
		e.notedMask.Do(func() { e.progress.Note("%s", sentence) })
	} else {
		e.askedAboutMask.Do(func() { e.warn(sentence) })
	}
}

// maskValues returns the distinct pixels on a grid over some of the masks. It skips those that cannot be read.
func maskValues(paths []string) []string {
	const inspected, gridSide = 30, 128
	values := map[annotation.MaskValue]bool{}
	for i := 0; i < len(paths); i += 1 + len(paths)/inspected {
		content, _ := os.ReadFile(paths[i]) // a sample may have no mask
		mask, err := annotation.DecodePlane(loop.Member{Bytes: content})
		if err != nil {
			continue
		}
		for y := 0; y < mask.Size.Y; y += 1 + mask.Size.Y/gridSide {
			for x := 0; x < mask.Size.X; x += 1 + mask.Size.X/gridSide {
				values[mask.At(x, y)] = true
			}
		}
	}
	return lists.Map(lists.SortedKeys(values), annotation.MaskValue.String)
}

// warnOfMasks warns if real masks seem to have another encoding than the samples' in the format files, such as 255 in
// place of 1.
func (f *Folder) warnOfMasks(keys []string) {
	if f.Reading.Masks.Kind == annotation.Instances { // real images may have more objects
		return
	}
	pathOf := func(key string) string { return filepath.Join(f.Dir, "masks", key+".png") }
	generated := maskValues(lists.Map(lists.Filter(keys, func(key string) bool { return !f.IsReal(key) }), pathOf))

	compare := func(dir string, paths []string) {
		values := maskValues(paths)
		if len(generated) > 0 && len(missingFrom(generated, values)) > 0 {
			f.Warn(fmt.Sprintf("The masks in %s have the values %s, but those of the samples have %s. "+
				"Hone does not change their values, so give both the same encoding.", dir,
				humanize.List(humanize.Abbreviate(values, 6)), humanize.List(humanize.Abbreviate(generated, 6))))
		}
	}
	if f.Mixing != nil {
		compare(f.Mixing.Dir, lists.Map(lists.Filter(keys, f.IsReal), pathOf))
	}
	for _, dir := range lists.SortedKeys(f.TestMasks) {
		compare(dir, f.TestMasks[dir])
	}
}
