package groundtruth

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// This file compares predicted masks with the true ones.

// ErrUndeclaredValues means that the true masks may have classes or instances.
var ErrUndeclaredValues = errors.New("the true masks have several values")

// Overlap counts the pixels of a class that are true, predicted, and both.
type Overlap struct{ True, Predicted, Both int }

// Overlaps has an entry for each class that is in the true or the predicted mask.
type Overlaps map[string]Overlap

// Add adds the pixels of other images.
func (o Overlaps) Add(others Overlaps) {
	for class, other := range others {
		o[class] = Overlap{o[class].True + other.True, o[class].Predicted + other.Predicted, o[class].Both + other.Both}
	}
}

// Means returns the Dice coefficient and the intersection over union, averaged over the classes. Both are 1 if neither
// mask has any class.
func (o Overlaps) Means() (dice, iou float64) {
	if len(o) == 0 {
		return 1, 1
	}
	for _, class := range lists.SortedValues(o) {
		dice += 2 * float64(class.Both) / float64(class.True+class.Predicted)
		iou += float64(class.Both) / float64(class.True+class.Predicted-class.Both)
	}
	return dice / float64(len(o)), iou / float64(len(o))
}

// valuePair is a pixel's value in the true and in the predicted mask.
type valuePair struct{ truth, predicted annotation.MaskValue }

// CompareMasks takes the file of a predicted mask for each example of [OpenMasks]. What the values mean is decided
// for all masks together. The warning may be "".
func (s *Set) CompareMasks(files []string, meaning annotation.MaskMeaning) (_ []Overlaps, warning string, _ error) {
	counts := make([]map[valuePair]int, len(files))
	errs := make([]error, len(files))
	lists.ParallelFor(runtime.GOMAXPROCS(0))(len(files), func(i int) {
		counts[i], errs[i] = s.countPairs(i, files[i])
	})
	if err := cmp.Or(errs...); err != nil {
		return nil, "", err
	}

	trueValues := map[annotation.MaskValue]bool{}
	predictedValues := map[annotation.MaskValue]bool{}
	for _, pairs := range counts {
		for pair := range maps.Keys(pairs) {
			trueValues[pair.truth] = true
			predictedValues[pair.predicted] = true
		}
	}
	trueClasses, err := classesOfTruth(lists.SortedKeys(trueValues), meaning)
	if err != nil {
		return nil, "", err
	}
	predictedClasses, warning, err := classesOfPredictions(lists.SortedKeys(predictedValues), trueClasses, meaning)
	if err != nil {
		return nil, "", err
	}

	return lists.Map(counts, func(pairs map[valuePair]int) Overlaps {
		return overlapsOf(pairs, trueClasses, predictedClasses)
	}), warning, nil
}

func (s *Set) countPairs(example int, file string) (map[valuePair]int, error) {
	truth, err := s.Source.ReadMask(&s.Source.Examples[example])
	if err != nil {
		return nil, err
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	predicted, err := annotation.DecodePlane(loop.Member{Ext: file, Bytes: content})
	if err != nil {
		return nil, err
	}
	if predicted.Size != truth.Size {
		return nil, fmt.Errorf("%s has %d x %d pixels, and its true mask %d x %d: save predictions in the size of their images",
			file, predicted.Size.X, predicted.Size.Y, truth.Size.X, truth.Size.Y)
	}

	// Most pixels are like the previous one, so a run needs only one access to the map.
	counts := map[valuePair]int{}
	current := valuePair{truth.At(0, 0), predicted.At(0, 0)}
	length := 0
	for y := range truth.Size.Y {
		for x := range truth.Size.X {
			if pair := (valuePair{truth.At(x, y), predicted.At(x, y)}); pair != current {
				counts[current] += length
				current = pair
				length = 0
			}
			length++
		}
	}
	counts[current] += length
	return counts, nil
}

// valueClasses has the class of each value.
type valueClasses map[annotation.MaskValue]string

func isClass(name string) bool { return name != annotation.Background && name != annotation.Ignored }

func withoutZero(values []annotation.MaskValue) []annotation.MaskValue {
	return lists.Filter(values, func(v annotation.MaskValue) bool { return v != 0 })
}

func classesOfTruth(values []annotation.MaskValue, meaning annotation.MaskMeaning) (valueClasses, error) {
	if meaning.Kind == "" && len(withoutZero(values)) > 1 {
		return nil, fmt.Errorf("%w (%s)", ErrUndeclaredValues, annotation.ListValues(values))
	}

	classes := valueClasses{}
	for _, value := range values {
		class, err := meaning.ClassOf(value)
		if err != nil {
			return nil, fmt.Errorf("a true mask: %w", err)
		}
		classes[value] = class
	}
	if !slices.ContainsFunc(lists.SortedValues(classes), isClass) {
		return nil, errors.New("all true masks are empty")
	}
	return classes, nil
}

// classesOfPredictions reads predictions in the encoding of the true masks. With only one class, they may instead have
// any one value for it, or its probability as a grey level.
func classesOfPredictions(
	values []annotation.MaskValue, truth valueClasses, meaning annotation.MaskMeaning,
) (_ valueClasses, warning string, _ error) {
	trueNames := lists.Filter(lists.SortedKeys(lists.Set(lists.SortedValues(truth))), isClass)
	classes := valueClasses{}
	var unknown error
	for _, value := range values {
		class, err := meaning.ClassOf(value)
		unknown = cmp.Or(unknown, err)
		classes[value] = class
	}

	predictsAny := len(withoutZero(values)) > 0
	isTrueClass := func(class string) bool { return slices.Contains(trueNames, class) }
	predictsTrueClass := slices.ContainsFunc(lists.SortedValues(classes), isTrueClass)
	hasSameEncoding := unknown == nil && (predictsTrueClass || !predictsAny)
	zero, _ := meaning.ClassOf(0) // 0 always has a class

	// A model may predict a class or an object too many, but probabilities and JPEG's noise add many bright values.
	top := slices.Max(lists.Map(values, annotation.MaskValue.Brightness))
	further := lists.Count(values, func(v annotation.MaskValue) bool { return v != 0 && truth[v] == "" && meaning.Names[v] == "" })
	tolerated := len(truth)
	if meaning.Kind == annotation.Classes && len(trueNames) == 1 {
		tolerated = 0
	}
	areGreyLevels := top >= annotation.HalfOfWhite(255) && further > tolerated

	switch {
	case !areGreyLevels && (meaning.Kind == annotation.Instances || (meaning.Kind == annotation.Classes && hasSameEncoding)):
		return classes, "", nil
	case len(trueNames) > 1 || zero != annotation.Background:
		return nil, "", fmt.Errorf("the predictions have the values %s, and the true masks %s: save both in one encoding",
			annotation.ListValues(values), annotation.ListValues(lists.SortedKeys(truth)))
	}

	threshold := 1
	if len(withoutZero(values)) > 1 {
		threshold = annotation.HalfOfWhite(max(top, 255))
		if top < threshold {
			warning = fmt.Sprintf("The predictions have the values %s, which count as probabilities below one half. "+
				`If they number objects, add "masks: {values: instances}" to hone.yaml.`, annotation.ListValues(values))
		}
	}
	for _, value := range values {
		classes[value] = annotation.Background
		if value.Brightness() >= threshold {
			classes[value] = trueNames[0]
		}
	}
	return classes, warning, nil
}

func overlapsOf(counts map[valuePair]int, trueClasses, predictedClasses valueClasses) Overlaps {
	overlaps := Overlaps{}
	for pair, pixels := range counts {
		truth := trueClasses[pair.truth]
		predicted := predictedClasses[pair.predicted]
		switch {
		case truth == annotation.Ignored:
		case truth == predicted:
			overlaps.Add(Overlaps{truth: {pixels, pixels, pixels}})
		default:
			overlaps.Add(Overlaps{truth: {True: pixels}, predicted: {Predicted: pixels}})
		}
	}
	maps.DeleteFunc(overlaps, func(class string, _ Overlap) bool { return !isClass(class) })
	return overlaps
}
