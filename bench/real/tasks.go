package real

import (
	"fmt"
	"slices"
	"strings"
)

// realArm is one way to train a task's model. bench/real/arms.py implements the arms, and bench/REAL.md describes them.
type realArm struct {
	name, title string
	// tilted says that the arm's results depend on Hone's tilt, the shift of generation towards samples with high
	// scores.
	tilted bool
}

// realArms are in the order of the tables' rows, and run in that order. Terms in their titles:
//
//	by eye    a language model chose the ranges once, from a contact sheet of real images beside samples
//	appended  real examples are added to the samples, each as frequent in a batch as any sample
var realArms = []realArm{
	{name: "uniform", title: "uniform samples"},
	{name: "clue", title: "CLUE"},
	{name: "dropquery", title: "DropQuery"},
	{name: "hone", title: "**Hone**", tilted: true},
	{name: "camera", title: "`hone make --like --camera`", tilted: true},
	{name: "like", title: "`hone make --like`", tilted: true},
	{name: "usefulness", title: "`hone.usefulness`", tilted: true},
	{name: "eye", title: "narrowed by eye"},
	{name: "trivial", title: "TrivialAugment"},
	{name: "histogram", title: "histogram matching"},
	{name: "fourier", title: "Fourier domain adaptation"},
	{name: "augment", title: "augmentation by eye"},
	{name: "augment-histogram", title: "by eye, and histogram matching"},
	{name: "to-label", title: "`hone.to_label` alone"},
	{name: "real-alone", title: "real examples alone"},
	{name: "appended", title: "real examples appended"},
	{name: "weights", title: "`hone.sample_weights`", tilted: true},
}

func realArmNamed(name string) realArm {
	return realArms[slices.IndexFunc(realArms, func(arm realArm) bool { return arm.name == name })]
}

// selectRealArms returns the arms that the values of --arm name, or all arms if there are no values. "none"
// names no arm.
func selectRealArms(values []string) (selected []string, err error) {
	valid := []string{"tilted", "untilted", "none"}
	for _, arm := range realArms {
		valid = append(valid, arm.name)
		group := "untilted"
		if arm.tilted {
			group = "tilted"
		}
		if len(values) == 0 || slices.Contains(values, arm.name) || slices.Contains(values, group) {
			selected = append(selected, arm.name)
		}
	}

	for _, value := range values {
		if !slices.Contains(valid, value) {
			return nil, fmt.Errorf("--arm %q: choose from %s", value, strings.Join(valid, ", "))
		}
	}
	return selected, nil
}

// realKind says what a task measures.
type realKind int

const (
	// labelChoice measures the choice of real examples to label.
	labelChoice realKind = iota
	// cleanGenerator measures what the camera adds to a generator that varies neither framing nor appearance.
	cleanGenerator
	// wideRanges measures how well steering narrows wide ranges to those of the real data.
	wideRanges
)

// The arms that all tasks of a kind have.
var (
	cleanArms = []string{"uniform", "camera", "trivial", "histogram", "fourier", "augment", "augment-histogram"}
	wideArms  = []string{"uniform", "camera", "like", "eye"}
)

// realTask is a task of bench/real/arms.py.
type realTask struct {
	name, title string
	kind        realKind
	// data is its folder or file within --data. It is empty if a Python package ships the data.
	data string
	// baseline is the arm that Hone's choice of labels is compared with.
	baseline string
	// labels has, for each arm that runs, the numbers of real labels at which it is measured.
	labels map[string][]int
}

func (t realTask) fewestLabels() int { return t.labels["uniform"][0] }

// steeringTask returns a task whose arms all have the same number of labels: those of its kind, and further ones.
func steeringTask(kind realKind, name, title, data string, labels int, further ...string) realTask {
	arms := cleanArms
	if kind == wideRanges {
		arms = wideArms
	}

	task := realTask{name: name, title: title, kind: kind, data: data, labels: map[string][]int{}}
	for _, arm := range slices.Concat(arms, further) {
		task.labels[arm] = []int{labels}
	}
	return task
}

var realTasks = []realTask{
	steeringTask(cleanGenerator, "trdg", "digits, pretrained", "chars74k-digits.npz", 0),
	steeringTask(cleanGenerator, "signs-clean-resnet", "signs, pretrained", "gtsrb", 0),
	steeringTask(cleanGenerator, "signs-clean", "signs, small CNN", "gtsrb", 0),
	steeringTask(cleanGenerator, "bccd-clean", "blood cells, mAP", "bccd", 4),
	steeringTask(wideRanges, "trdg-wide", "digits, pretrained", "chars74k-digits.npz", 0),
	steeringTask(wideRanges, "signs-resnet", "signs, pretrained", "gtsrb", 0),
	steeringTask(wideRanges, "signs", "signs, small CNN", "gtsrb", 0, "usefulness"),
	steeringTask(wideRanges, "mnist-wide", "handwriting, small CNN", "mnist", 0, "usefulness"),
	steeringTask(wideRanges, "bccd-wide", "blood cells, mAP", "bccd", 4, "usefulness"),
	{
		name:     "mnist",
		title:    "MNIST, perceptron",
		data:     "mnist",
		baseline: "clue",
		labels: map[string][]int{
			"uniform":    {0, 30, 100, 200, 400, 1000},
			"clue":       {30, 100, 200, 400},
			"hone":       {0, 30, 100},
			"like":       {0},
			"to-label":   {100, 1000},
			"real-alone": {1000},
			"appended":   {100},
			"weights":    {0, 100},
		},
	},
	{
		name:     "mnist-cnn",
		title:    "MNIST, small CNN",
		data:     "mnist",
		baseline: "clue",
		labels: map[string][]int{
			"uniform": {0, 30, 100, 200, 400},
			"clue":    {30, 100, 200, 400},
			"hone":    {0, 30, 100},
		},
	},
	{
		name:     "digits",
		title:    "scikit-learn's digits",
		baseline: "clue",
		labels: map[string][]int{
			"uniform": {0, 30, 100, 200, 400},
			"clue":    {30, 100, 200, 400},
			"hone":    {0, 30, 100},
		},
	},
	{
		name:     "banking77",
		title:    "Banking77 (text)",
		data:     "banking77",
		baseline: "dropquery",
		labels: map[string][]int{
			"uniform":   {0, 30, 100, 200, 400, 1000},
			"dropquery": {30, 100, 200, 400},
			"hone":      {0, 30, 100},
			"to-label":  {100},
			"weights":   {0},
		},
	},
	{
		name:     "bccd",
		title:    "BCCD (detection, mAP)",
		data:     "bccd",
		baseline: "uniform", // scikit-activeml has no strategy for detection
		labels: map[string][]int{
			"uniform":  {4, 10, 30},
			"hone":     {4, 10},
			"appended": {10},
		},
	},
}

func realTaskNames() (names []string) {
	for _, task := range realTasks {
		names = append(names, task.name)
	}
	return names
}
