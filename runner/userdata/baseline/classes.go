package baseline

import (
	"cmp"
	"fmt"
	"strings"

	"hone/dataset/files/export"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	loopspace "hone/loop/space"
)

// Exports number the classes by their names, so equal names give equal numbers in all arms.

// classCounts has the number of samples with each class.
type classCounts map[string]int

func (c classCounts) add(classes ...string) {
	for _, class := range classes {
		c[class]++
	}
}

// A class is not absent by chance if one side has it minSeen times, and the other would then have it minExpected times.
const (
	minSeen     = 3
	minExpected = 10
)

// absentFrom returns the classes that the other side lacks, and not by chance.
func (c classCounts) absentFrom(other classCounts) []string {
	ratio := float64(other.total()) / float64(c.total())
	return lists.Filter(lists.SortedKeys(c), func(class string) bool {
		return other[class] == 0 && c[class] >= minSeen && ratio*float64(c[class]) >= minExpected
	})
}

func (c classCounts) total() int { return lists.Sum(lists.SortedValues(c)) }

// classesOf returns the class that a sample's files state, or else the distinct classes of its objects.
func (f *form) classesOf(members []loop.Member) (classes []string) {
	if class := annotation.StatedClass(members); class != "" && !f.hasFormat("yolo", "coco") {
		return []string{class}
	}
	if f.hasFormat("imagefolder") {
		return nil
	}

	if f.hasFormat("jsonl") {
		line := export.Line(members)
		if class := cmp.Or(line.Text("label"), line.Text(f.project.ClassFactor())); class != "" {
			return []string{strings.TrimSpace(class)}
		}
	}
	if picture, _ := annotation.Read(members); picture != nil { // the export reports invalid labels
		for _, object := range picture.Objects {
			classes = lists.AppendUnique(classes, object.Class)
		}
	}
	return classes
}

// levels returns all classes that Hone's samples can have, or nil if only the generator knows them.
func (f *form) levels() []string {
	space := &f.project.Space
	factor := space.Factor(f.project.ClassFactor())
	classesAreLevels := f.classIsFactor || (f.samples > 0 && f.statedLevels == f.samples)
	if !classesAreLevels || (factor >= 0 && space.Factors[factor].Kind == loopspace.Numeric) {
		return nil
	}
	return evidence.ClassNames(space, f.project.ClassFactor())
}

// checkClasses returns an error if the classes of before seem to have other names or numbers than Hone's. It only warns
// if one side may simply have more of them.
func (f *form) checkClasses(before classCounts) error {
	if len(f.classes) == 0 {
		return nil
	}
	levels := f.levels()
	known := lists.Set(append(lists.SortedKeys(f.classes), levels...))
	own := lists.SortedKeys(before)
	unknown := lists.Filter(own, func(class string) bool { return !known[class] })
	lacking := f.classes.absentFrom(before)

	isOutsideSpace := levels != nil && unknown != nil
	sharesNone := len(unknown) == len(own) && before.total() >= 2*len(own)
	isRenamed := lacking != nil && unknown != nil
	shiftsNumbers := lacking != nil && f.hasFormat("imagefolder")
	if isOutsideSpace || sharesNone || isRenamed || shiftsNumbers {
		absent := lists.Filter(lists.SortedKeys(known), func(class string) bool { return before[class] == 0 })
		return fmt.Errorf("its classes differ from those of Hone's samples: only before has [%s], and only Hone [%s]. "+
			"Give both the same classes under the same names; numbers get names from classes.txt or {names=FILE}",
			describe(unknown), describe(absent))
	}

	if lacking != nil {
		f.warn(fmt.Sprintf("No sample of before has %s, so the verdict also measures that.", describe(lacking)))
	}
	if extra := before.absentFrom(f.classes); extra != nil && levels == nil {
		f.warn(fmt.Sprintf("The samples of before have %s, which Hone's first round lacks.", describe(extra)))
	}
	return nil
}
