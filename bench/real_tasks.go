package main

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
//	3× generated  the arm generates three times as many samples as uniform
//	filtered      keeps the third of each class that is nearest to the real examples
//	by eye        a person narrowed the ranges, from a contact sheet of real images beside samples
//	likeness      the score of the gate of --like
//	appended      real examples are added to the samples, each as frequent in a batch as any sample
//
// eye-rounds, eye-noise and eye-like start from the ranges of eye, and check that the tilt does no harm.
var realArms = []realArm{
	{name: "uniform", title: "uniform samples"},
	{name: "clue", title: "CLUE"},
	{name: "dropquery", title: "DropQuery"},
	{name: "hone", title: "**Hone**", tilted: true},
	{name: "like", title: "`hone make --like`", tilted: true},
	{name: "usefulness", title: "`hone.usefulness`", tilted: true},
	{name: "like-search", title: "`--like --search`, 3× generated", tilted: true},
	{name: "like-encoder", title: "`--like --encoder`", tilted: true},
	{name: "optuna", title: "Optuna, 3× generated"},
	{name: "filtered", title: "filtered, 3× generated"},
	{name: "eye", title: "narrowed by eye"},
	{name: "eye-rounds", title: "by eye, in ten untilted rounds"},
	{name: "eye-noise", title: "ten rounds of random scores", tilted: true},
	{name: "eye-like", title: "ten rounds of likeness", tilted: true},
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

// realTask is a task of bench/real/arms.py. There are two kinds. One measures the choice of real examples to label. The
// other has wide ranges of its factors, and measures how well steering narrows them to those of the real data.
type realTask struct {
	name, title string
	// folder holds its data, within --data. It is empty if a Python package ships them.
	folder string
	// baseline is the arm that Hone's choice of labels is compared with. Tasks with wide ranges have none.
	baseline string
	// conditions describes a task with wide ranges in the steering figure.
	conditions string
	// labels has, for each arm that runs, the numbers of real labels at which it is measured.
	labels map[string][]int
}

// wide reports whether the task's factors have wide ranges, which steering has to narrow.
func (t realTask) wide() bool { return t.baseline == "" }

var realTasks = []realTask{
	{
		name:       "signs",
		title:      "Traffic signs (GTSRB)",
		folder:     "gtsrb",
		conditions: "2,150 samples, 22 ranges, no labels",
		labels:     steeringLabelCounts([]int{0, 100}, "like-encoder", "eye-rounds", "eye-noise", "eye-like"),
	},
	{
		name:       "mnist-wide",
		title:      "Handwriting (MNIST)",
		folder:     "mnist",
		conditions: "2,000 samples, 12 ranges, no labels",
		labels:     steeringLabelCounts([]int{0, 100}),
	},
	{
		name:       "bccd-wide",
		title:      "Blood cells (BCCD, mAP)",
		folder:     "bccd",
		conditions: "320 samples, 10 ranges, 4 labelled images",
		labels:     steeringLabelCounts([]int{4}),
	},
	{
		name:     "mnist",
		title:    "MNIST, perceptron",
		folder:   "mnist",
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
		folder:   "mnist",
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
		folder:   "banking77",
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
		folder:   "bccd",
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

// steeringLabelCounts returns the label counts of the arms that every task with wide ranges has, and of further
// arms that run only without labels.
func steeringLabelCounts(labels []int, unlabelledOnly ...string) map[string][]int {
	arms := map[string][]int{}
	for _, arm := range []string{"uniform", "like", "usefulness", "like-search", "optuna", "filtered", "eye"} {
		arms[arm] = labels
	}
	for _, arm := range unlabelledOnly {
		arms[arm] = []int{0}
	}
	return arms
}
