package measure

import (
	"cmp"
	"strings"
)

// The names of measures are stable keys, by which scripts compare runs. Results pages show these words instead.

// nameLabels has the words for whole names, and for the groups of pivot tables.
var nameLabels = map[string]string{
	"ingest/100":               "ingest, 100 rows per post",
	"ingest/10000":             "ingest, 10,000 rows per post",
	"ingest/100000":            "ingest, 100,000 rows per post",
	"ingest/100/processors":    "CPU time, 100 rows per post",
	"ingest/10000/processors":  "CPU time, 10,000 rows per post",
	"ingest/100000/processors": "CPU time, 100,000 rows per post",
	"small/p99":                "single-row posts, p99 latency",
	"small/p99/analysts":       "single-row posts during queries, p99 latency",
	"held/processors":          "CPU time with large tables",
	"stream/arrow":             "reading all rows as Arrow",
	"round/median":             "from outcomes to work, median latency",
	"round/p99":                "from outcomes to work, p99 latency",
	"round/processors":         "CPU time per round",
	"memory/server":            "the server's peak memory",

	"determinism/row-order":       "shuffled evidence",
	"determinism/one-processor":   "on one CPU",
	"determinism/two-processors":  "on two CPUs",
	"determinism/evidence-object": "from encoded evidence",
	"determinism/restored":        "from state restored from JSON",

	"holdout/intervals": "rank",

	"schedule/decision/same-generator":                 "choosing a unit of the same generator",
	"schedule/decision/other-generator":                "choosing a unit of another generator",
	"schedule/decision/same-generator-of-1000-workers": "choosing a unit of the same generator, 1,000 workers",
	"schedule/decision/unit":                           "all scheduling work per unit",
	"schedule/decision/plan":                           "planning for 1,000 workers and 20 generators",
	"schedule/decision/plan-of-200-generators":         "planning for 10,000 workers and 200 generators",
}

// elementLabels has the words for single elements of names. A key PART:ELEMENT applies only within that part.
var elementLabels = map[string]string{
	"nose":              "gas sensor",
	"nose-null":         "gas sensor without planted slices",
	"shapes-null":       "shapes without planted slices",
	"hone, weights^0":   "hone with weights to the power 0",
	"hone, weights^1":   "hone with weights to the power 1",
	"hone-against-even": "hone against equal rounds",
	"worst":             "worst slice",
	"mean-lost":         "loss of mean accuracy",
	"noise":             "spent on the unlearnable slice",
	"to-mark":           "cost of reaching 35 %",
	"to-mark-charged":   "cost including evaluation",
	"stability:noise":   "change on pure noise",
	"move":              "change per round",

	"adult":         "UCI Adult",
	"many":          "synthetic table",
	"from nothing":  "full search",
	"planted found": "share of planted slices found",

	"known truth":          "simulated errors",
	"models":               "trained models",
	"doubt":                "calibrated classifier",
	"great doubt":          "concentrated on uncertain rows",
	"conditions":           "effects of levels",
	"holdout:pairs":        "effects of pairs of levels",
	"columns":              "Hone on raw columns",
	"categories":           "Hone on categories",
	"holds up":             "findings that replicate",
	"mostly repeats":       "overlapping findings",
	"hold the truth":       "coverage of Hone's intervals",
	"of counted rows":      "coverage of Wilson intervals",
	"expected too high by": "bias of Hone's estimate",
	"counted too high by":  "bias of the observed rate",

	"s1":                      "one generator",
	"s2":                      "20 generators",
	"s2-experienced":          "20 generators, known throughput",
	"s3":                      "faulty workers",
	"s4":                      "10,000 GPUs",
	"s4-experienced":          "10,000 GPUs, known throughput",
	"se":                      "tighter deadlines",
	"schedule:pairs":          "two models per GPU",
	"gates":                   "slow gates",
	"week":                    "a week of campaigns",
	"makespan-over-bound":     "makespan ÷ lower bound",
	"makespan-over-available": "makespan ÷ ideal for the available workers",
	"schedule:split":          "slow generators",
	"gpu-time-over-split":     "GPU time ÷ the split's",
	"makespan-over-split":     "makespan ÷ the split's",
	"time-over-alone":         "mean slowdown",
	"missed-deadlines":        "missed deadlines",
	"worst-end-over-deadline": "worst duration ÷ time allowed",
	"lost-work":               "lost work",
	"made-twice":              "speculative execution",
	"bad-samples":             "bad samples",
	"sound-workers-held":      "holds of healthy workers",
	"bad-workers-held":        "holds of faulty workers",
}

// label returns the words for a measure's name. It omits the first element, the part, which the page's heading gives.
func label(name string) string {
	if words, ok := nameLabels[name]; ok {
		return words
	}
	part, rest, ok := strings.Cut(name, "/")
	if !ok {
		return name
	}

	var words []string
	for element := range strings.SplitSeq(rest, "/") {
		words = append(words, elementLabel(part, element))
	}
	return strings.Join(words, ", ")
}

// elementLabel returns the words for one element of a name in the given part.
func elementLabel(part, element string) string {
	return cmp.Or(elementLabels[part+":"+element], elementLabels[element], element)
}
