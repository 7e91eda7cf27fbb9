package integration

import (
	"math/rand/v2"

	"hone/internal/lists"
)

// mapping is a mapping of a document.
type mapping = map[string]any

// randomDocuments draws small spaces, policies and campaigns with extreme values. The server may reject them.
type randomDocuments struct{ *rand.Rand }

// Every space has these factors with these levels, and a numeric factor.
var (
	randomFactors = []string{"scene", "light", "part"}
	randomLevels  = []string{"a", "b", "c"}
)

func oneOf[T any](r randomDocuments, values ...T) T { return values[r.IntN(len(values))] }

// sometimes sets a key in one document of five.
func (r randomDocuments) sometimes(m mapping, key string, value any) {
	if r.IntN(5) == 0 {
		m[key] = value
	}
}

// shares returns three shares, which are often 0 or tiny.
func (r randomDocuments) shares() []float64 {
	weights := lists.Tabulate(3, func(int) float64 { return oneOf(r, 0, 0, 1e-9, 1, 2, 3) })
	weights[r.IntN(3)]++
	return lists.Map(weights, func(w float64) float64 { return w / lists.Sum(weights) })
}

func (r randomDocuments) levels() mapping {
	shares := r.shares()
	return mapping{"a": shares[0], "b": shares[1], "c": shares[2]}
}

func (r randomDocuments) level() string { return oneOf(r, randomLevels...) }

func (r randomDocuments) slice() mapping { return mapping{oneOf(r, randomFactors...): r.level()} }

func (r randomDocuments) space(name string) mapping {
	scene := mapping{"name": "scene", "levels": r.levels()}
	light := mapping{"name": "light", "kind": "ordinal", "levels": r.levels()}
	part := mapping{"name": "part", "levels": r.levels()}
	size := mapping{"name": "size", "edges": []int{0, 1, 2, 4}, "target": r.shares()}
	space := mapping{"name": name, "factors": []mapping{scene, light, part, size}}

	switch r.IntN(3) {
	case 0:
		light["levels"] = randomLevels
		light["given"] = mapping{"scene": mapping{"a": r.levels(), "b": r.levels(), "c": r.levels()}}
	case 1:
		scene["levels"] = randomLevels
		light["levels"] = randomLevels
		rows := [][]any{{"a", r.level(), .5}, {"b", r.level(), .25}, {"c", r.level(), .25}}
		space["target"] = mapping{"joint": mapping{"factors": []string{"scene", "light"}, "rows": rows}}
	}

	r.sometimes(part, "sticky", oneOf(r, 2, 50))
	r.sometimes(part, "pin", r.level())
	r.sometimes(size, "when", r.slice())
	r.sometimes(space, "constraints", []mapping{{"forbid": mapping{"scene": r.level(), "part": r.level()}}})
	r.sometimes(space, "protected", []mapping{{"slice": r.slice(), "share": .2}})
	return space
}

func (r randomDocuments) policy(name string) mapping {
	policy := mapping{"name": name, "minimum_rows": 1, "search": mapping{"minimum_support": 1}}
	switch r.IntN(4) {
	case 0:
		policy["strategy"] = oneOf(r, "doremi", "failure", "learnability", "odm", "stratified", "target", "uniform")
	case 1:
		policy["objective"] = oneOf(r, "reward", "tail")
	case 2:
		schedule := oneOf(r, "evidence", "linear", "competence", "learning-progress")
		policy["curriculum"] = mapping{"schedule": schedule, "share": .5}
	}

	r.sometimes(policy, "floor", oneOf(r, 0, .5, 1))
	r.sometimes(policy, "coverage", mapping{"order": oneOf(r, 1, 2), "share": .3})
	r.sometimes(policy, "pins", []mapping{{"slice": r.slice(), "share": .2}})
	r.sometimes(policy, "bans", []mapping{{"slice": r.slice()}})
	return policy
}

// campaign uses the policy of its own name.
func (r randomDocuments) campaign(name, space string) mapping {
	campaign := mapping{"name": name, "space": space, "generator": "selective", "seed": r.IntN(1000)}
	r.sometimes(campaign, "settings", mapping{"declines": oneOf(r, "all", "scene")})
	r.sometimes(campaign, "quota_by", oneOf(r, randomFactors...))
	r.sometimes(campaign, "max_attempts", 1)
	if r.IntN(6) == 0 {
		campaign["make"] = []mapping{{"where": r.slice(), "count": oneOf(r, 1, 30)}}
		return campaign
	}

	campaign["policy"] = name
	campaign["samples"] = oneOf(r, 3, 8, 100, 300)
	campaign["rounds"] = oneOf(r, 1, 2, 3)
	campaign["learn_from"] = []mapping{{"model_line": name}}
	r.sometimes(campaign, "hold", r.slice())
	r.sometimes(campaign, "search", mapping{"samples": 40, "rounds": 1})
	r.sometimes(campaign, "evaluation", mapping{oneOf(r, "target", "mixture", "probe"): 20})
	return campaign
}
