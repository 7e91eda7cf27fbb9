// Package trainingdata has the facts about training data that a project's settings and messages need. The packages that
// read and write those data, export and labelled, are slow to link.
package trainingdata

import (
	"cmp"
	"math"

	"hone/api"
	"hone/internal/humanize"
)

// Formats are the layouts of the folder that a trainer gets.
var Formats = []string{"imagefolder", "yolo", "coco", "files", "jsonl"}

// MaxChosen limits the photographs that Hone chooses for labelling at a time.
const MaxChosen = 500

// ClassOfScenario returns the class that a factor or derived label gives a sample, or "".
func ClassOfScenario(d *api.Described, factor string) string {
	if number, isNumber := d.Scenario[factor].(float64); isNumber && number == math.Trunc(number) {
		return humanize.Decimal(number)
	}
	level, _ := d.Scenario[factor].(string)
	return cmp.Or(d.Labels[factor], level)
}
