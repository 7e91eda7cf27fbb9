package describe

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop/sample"
)

// Origin names the policy versions that decided a round, the models in its evidence, and the releases of its generator.
// It leaves out what the decision does not say.
func Origin(d *api.Decision) string {
	var sentences []string
	add := func(format string, names []string, conjunction string) {
		if len(names) > 0 {
			sentences = append(sentences, fmt.Sprintf(format, strings.Join(humanize.Abbreviate(names, 6), conjunction)))
		}
	}

	stable := humanize.Versioned(d.Policy, d.PolicyVersion)
	switch {
	case d.Policy == "": // the campaign lists its samples
	case d.Canary != nil:
		sentences = append(sentences, fmt.Sprintf("The canary %s decided %s of this round (%s), and policy %s the rest.",
			humanize.Versioned(d.Policy, d.Canary.PolicyVersion), humanize.Percent(d.Canary.Share),
			humanize.Count(d.Canary.Quota, "training sample"), stable))
	default:
		sentences = append(sentences, "Policy "+stable+" decided this round.")
	}

	add("Its newest evidence is from model %s.", d.Models, " and ")
	add("Generator %s made its samples.", d.Generators, " and then ")
	add("Its samples will come from generator %s.", d.Offered, " or ")
	return strings.Join(sentences, " ")
}

// Parts returns a decision's training components. It joins those that quota_by has split by level, because their reason
// is about all of them. The arms of a round with a canary stay apart.
func Parts(d *api.Decision) (parts []api.Component) {
	type partKey struct {
		name   string
		canary bool
	}

	indices := map[partKey]int{}
	for _, c := range d.Components {
		if c.Domain != sample.Train.String() {
			continue
		}

		c.Name = nameWithoutQuotaLevel(&c)
		key := partKey{c.Name, c.Canary}
		if i, isListed := indices[key]; isListed && len(c.By) > 0 {
			parts[i].Share += c.Share
			parts[i].Quota += c.Quota
			continue
		}
		indices[key] = len(parts)
		parts = append(parts, c)
	}
	return parts
}

// nameWithoutQuotaLevel returns the name that a component had before quota_by split it.
func nameWithoutQuotaLevel(c *api.Component) string {
	listsScenarios := c.Rows > 0 || len(c.Positions) > 0
	isNamedAfterSignal := c.Name == cmp.Or(c.Signal, c.Over)
	if len(c.By) == 0 || c.Replay || listsScenarios || isNamedAfterSignal {
		return c.Name
	}

	predicates := strings.Split(c.Name, " ∧ ")
	for factor, level := range c.By {
		i := slices.Index(predicates, factor+"="+level)
		if own, isInSlice := c.Slice[factor]; isInSlice && i >= 0 {
			predicates[i] = factor + "=" + own
		} else if i >= 0 {
			predicates = slices.Delete(predicates, i, i+1)
		}
	}
	return cmp.Or(strings.Join(predicates, " ∧ "), "everything")
}

// These match clauses of the sentences that rounds store, which cannot change (I4).
var (
	statedSamples = regexp.MustCompile(`(?:[\d.]+%( of the round: | now \()|(component gets |trickle of ))(\d+) samples`)
	statedAnchor  = regexp.MustCompile(`It (?:failed|had) [\d.]+% when first boosted in round`)
)

// Reword prepares a round's stored reason or note for display. The rate that those give for the round of a slice's first
// boost pools several models, and so differs from the rate which that round has stated. A reason loses that figure. A note
// on damping rests on it, and says what it is.
func Reword(sentence string) string {
	sentence = statedAnchor.ReplaceAllString(sentence, "It was first boosted in round")
	return strings.Replace(sentence, " when first boosted in round", " over the models before its first boost in round", 1)
}

// Reason says why a round has one of its [Parts], or returns "" if the part has no reason. The stored sentence may have the
// samples of one level of quota_by, which it replaces with the part's. That sentence also states only the newest model's
// rate, whereas the share follows from the smoothed one.
func Reason(part *api.Component) string {
	reason := part.Reason
	if reason == nil {
		return ""
	}

	text := Reword(reason.Sentence)
	if match := statedSamples.FindStringSubmatch(text); match != nil && match[3] != fmt.Sprint(part.Quota) {
		lead := cmp.Or(match[2], humanize.Percent(part.Share)+match[1])
		text = strings.Replace(text, match[0], fmt.Sprint(lead, part.Quota, " samples"), 1)
	}

	if IsTested(part) {
		text += " Its share follows from a smoothed rate of " + humanize.Percent(reason.Rate) +
			", which includes earlier models at a lower weight."
	}
	return text
}

// IsTested reports whether a part is a slice that the search for failing slices has found in this round.
func IsTested(part *api.Component) bool {
	r := part.Reason
	return r != nil && len(part.Slice) > 0 && r.Value > 0 && r.Support > 0 && r.Class == ""
}
