package objects

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// Classes numbers the classes that both real and generated objects have. Only their objects are compared: trucks must
// not shrink because only cars were labelled. It is nil if the two sides name their classes differently or not at all.
// All objects are then compared as one class.
type Classes map[string]int

// SharedClasses takes the class of each object. People may spell a class in several ways, so only the generated
// objects say which classes are distinct.
func SharedClasses(generated, real []string) Classes {
	known := evidence.NewClasses(nil /* renamed */, generated)
	spellings := lists.Filter(lists.SortedKeys(lists.Set(real)), known.Has)
	if len(spellings) == 0 {
		return nil
	}

	classes := Classes{}
	for i, class := range lists.SortedKeys(lists.Set(lists.Map(spellings, known.Spell))) {
		classes[class] = i
	}
	for _, spelling := range spellings {
		classes[spelling] = classes[known.Spell(spelling)]
	}
	return classes
}

// Compares reports whether the objects of a class are compared.
func (c Classes) Compares(class string) bool {
	_, isShared := c[class]
	return isShared || c == nil
}

func (c Classes) numberOf(o Object) int { return c[o.Class] }

// ClassOf returns an object's class.
func ClassOf(o Object) string { return o.Class }

// classMeans returns the mean of the values of each class. That of a small class is shrunk towards the overall mean.
func classMeans(values []float64, classes []int) []float64 {
	const priorObjects = 2
	numClasses := slices.Max(classes) + 1
	sums := slices.Repeat([]float64{priorObjects * mean(values)}, numClasses)
	counts := slices.Repeat([]float64{priorObjects}, numClasses)
	for i, class := range classes {
		sums[class] += values[i]
		counts[class]++
	}
	return lists.Tabulate(numClasses, func(class int) float64 { return sums[class] / counts[class] })
}

func subtractByClass(values []float64, classes []int, means []float64) {
	for i, class := range classes {
		values[i] -= means[class]
	}
}

// Subset returns up to limit objects, chosen at random but repeatably. The classes take turns, so rare ones remain.
func Subset[T any](objects []T, limit int, classOf func(T) string) []T {
	if len(objects) <= limit {
		return objects
	}
	order := lists.Indices(len(objects))
	lists.SortBy(order, func(i int) uint64 { return sample.Mix64(uint64(len(objects))<<32 + uint64(i)) })

	turns := make([]int, len(objects))
	counts := map[string]int{}
	for _, i := range order {
		class := classOf(objects[i])
		turns[i] = counts[class]
		counts[class]++
	}
	slices.SortStableFunc(order, func(i, j int) int { return turns[i] - turns[j] })
	return evidence.Gather(objects, order[:limit])
}
