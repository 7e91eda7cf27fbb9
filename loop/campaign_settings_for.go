package loop

import (
	"maps"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

// SettingsRule changes generator settings for the samples of a split, of a slice, or of both.
type SettingsRule struct {
	// Split is "train", "evaluation", or empty for both.
	Split string `json:"split,omitempty" schema:"enum: [train, evaluation]" doc:"Only the samples of this split."`
	// Slice selects samples by their scenario, whichever component they belong to. It is empty for all.
	Slice    Slice    `json:"slice,omitempty" ref:"slice" doc:"Only the samples whose scenario is in this slice, whether or not it is boosted."`
	Settings Settings `json:"settings" required:"true" example:"{fidelity: final}" schema:"minProperties: 1, maxProperties: 32, propertyNames: {$ref: '#/$defs/name'}" doc:"The settings to change."`
}

// SettingsRules are applied in order to a campaign's settings, so that a later rule overrides an earlier one. A
// sample's settings therefore follow from its name, like its scenario.
type SettingsRules []SettingsRule

const maxSettingsRules = 32

// appliesTo reports whether the rule's split includes the domain. The split evaluation includes probes.
func (r *SettingsRule) appliesTo(domain sample.Domain) bool {
	isTrainingRule := r.Split == sample.Train.String()
	return r.Split == "" || isTrainingRule == (domain == sample.Train)
}

// Of returns the settings of a sample with the given scenario. The result may be base itself.
func (rules SettingsRules) Of(base Settings, domain sample.Domain, codes []Code) Settings {
	for i := range rules {
		if r := &rules[i]; r.appliesTo(domain) && r.Slice.Matches(codes) {
			// Copy the settings, because the caller's must not change.
			next := make(Settings, len(base)+len(r.Settings))
			maps.Copy(next, base)
			maps.Copy(next, r.Settings)
			base = next
		}
	}
	return base
}

// Within summarises the settings of the samples in one component of a round's mixture. Throughput is measured per
// summary, because settings affect speed. A setting that varies among the samples lists all its values, as in
// "draft|final"; the generator's default is "".
func (rules SettingsRules) Within(base Settings, c *space.Component) Settings {
	if len(rules) == 0 || c == nil {
		return base
	}

	fixed := c.Fixed()
	return rules.summarise(base, func(r *SettingsRule) (some, all bool) {
		// The rule covers none of the component's samples if, for some factor, their ranges of levels do not overlap.
		// It covers all of them if the component's fixed levels lie within its slice.
		disjoint := slices.ContainsFunc(r.Slice, func(p space.Predicate) bool {
			q := fixed.Of(p.Factor)
			return q != nil && (q.Last() < p.Level || p.Last() < q.Level)
		})
		return r.appliesTo(c.Domain) && !disjoint, fixed.Within(r.Slice)
	})
}

// Overall is like Within, for all of a campaign's samples.
func (rules SettingsRules) Overall(base Settings) Settings {
	if len(rules) == 0 {
		return base
	}
	return rules.summarise(base, func(*SettingsRule) (some, all bool) { return true, false })
}

// summarise applies the rules that cover all samples, and adds the values of those that cover only some, after a "|".
// covers reports which is the case; its result all counts only if some is true.
func (rules SettingsRules) summarise(base Settings, covers func(*SettingsRule) (some, all bool)) Settings {
	out := Settings{}
	maps.Copy(out, base)
	for i := range rules {
		some, all := covers(&rules[i])
		for name, value := range rules[i].Settings {
			if some && all {
				out[name] = value
			} else if some && !slices.Contains(strings.Split(out[name], "|"), value) {
				out[name] += "|" + value
			}
		}
	}
	return out
}

// Describe formats each rule as "fidelity=final for train where belt=wet".
func (rules SettingsRules) Describe(s *Space) (texts []string) {
	for _, r := range rules {
		text := r.Settings.String()
		if r.Split != "" {
			text += " for " + r.Split
		}
		if len(r.Slice) > 0 {
			text += " where " + s.Describe(r.Slice)
		}
		texts = append(texts, text)
	}
	return texts
}

func (rules SettingsRules) validate(s *Space, base Settings) error {
	if len(rules) > maxSettingsRules {
		return invalid.TooMany("settings_for", len(rules), "entries", maxSettingsRules)
	}

	for i, r := range rules {
		field := invalid.Index("settings_for", i)
		switch {
		case r.Split != "" && r.Split != sample.Train.String() && r.Split != sample.Evaluation.String():
			return invalid.Errorf(field+".split", "%q is not a split", r.Split).WithRemedy("train or evaluation")
		case r.Split == "" && len(r.Slice) == 0:
			return invalid.Errorf(field, "it has neither a split nor a slice").
				WithRemedy("add one, or move these settings to the key settings")
		case len(r.Settings) == 0:
			return invalid.Errorf(field+".settings", "it changes no setting").
				WithRemedy("for example {fidelity: final}")
		}

		if err := space.ValidatePredicates(s, field+".slice", r.Slice); err != nil {
			return err
		}
		for _, name := range lists.SortedKeys(r.Settings) {
			if err := checkSetting(field+".settings."+name, name, r.Settings[name]); err != nil {
				return err
			}
		}
	}

	if n := len(rules.Overall(base)); n > maxSettings {
		return invalid.TooMany("settings_for", n, "settings in all", maxSettings)
	}
	return nil
}

// AllowedBy is like [Choices.Allow], for the settings of all rules.
func (rules SettingsRules) AllowedBy(c Choices, generator string) *Error {
	for i := range rules {
		if err := c.Allow(generator, rules[i].Settings); err != nil {
			err.Field = invalid.Index("settings_for", i) + "." + err.Field
			return err
		}
	}
	return nil
}
