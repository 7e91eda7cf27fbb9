package evalfile

import "testing"

func TestInspectsScoresMayBeMissingOrPartial(t *testing.T) {
	log := func(value, name string, c trial) trial {
		c.file = "log.json"
		c.rename = []string{"id=example", "scores.match.value=" + name}
		c.content = `{"status": "success", "samples": [{"id": 1, "scores": {"match": {"value": "C"}}},
			{"id": 2, "scores": {"match": {"value": "I"}}}, {"id": 3, "scores": ` + value + `}]}`
		return c
	}
	const partial = `{"match": {"value": "P"}}`

	runTrials(t, map[string]trial{
		"an error":             log("{}", "correct", trial{want: "unknown 1/3", warns: "no score for 1 of 3 samples"}),
		"an error in a metric": log("{}", "credit", trial{metric: "credit", want: "1=1 2=0 3=0", warns: "no score"}),
		"no answer":            log(`{"match": {"value": "N"}}`, "correct", trial{want: "unknown 1/3"}),
		"partial credit":       log(partial, "correct", trial{want: "unknown 1/3", warns: "scores.match.value: credit"}),
		"as a metric":          log(partial, "credit", trial{metric: "credit", want: "1=1 2=0 3=0.5"}),
	})
}
