package space

import (
	"hone/internal/invalid"
	"hone/internal/lists"
)

// Derived is a label computed from the factors, never sampled. It takes the level of the first rule whose
// sets all hold, or else Otherwise.
type Derived struct {
	Name      string        `json:"name"`
	Levels    []string      `json:"levels"`
	Rules     []DerivedRule `json:"rules"`
	Otherwise int           `json:"otherwise"`
}

// DerivedRule assigns the level with index Level to a derived label where When holds.
type DerivedRule struct {
	When  []LevelSet `json:"when"`
	Level int        `json:"level"`
}

// Derive returns the level index of every derived label for a scenario's codes. A set is false where its
// factor is absent. If a factor's value is unknown the label is Unknown, unless all rules that could still
// match give the same level.
func (s *Space) Derive(codes []Code) []Code {
	return lists.Map(s.Derived, func(d Derived) Code { return d.level(codes) })
}

// level applies the rules in order. A rule is undecided if it needs a factor whose value is unknown.
func (d *Derived) level(codes []Code) Code {
	// candidate is the level shared by the undecided rules so far, or Absent if there are none.
	candidate := Absent

	// resolve returns the level if it agrees with those rules, and otherwise Unknown.
	resolve := func(level int) Code {
		if candidate == Absent || candidate == Code(level) {
			return Code(level)
		}
		return Unknown
	}

	for i := range d.Rules {
		rule := &d.Rules[i]
		switch conjunction(rule.When, codes) {
		case satisfied:
			return resolve(rule.Level)
		case undecided:
			candidate = resolve(rule.Level)
			if candidate == Unknown {
				return Unknown
			}
		case violated:
		}
	}
	return resolve(d.Otherwise)
}

// validateDerived checks derived label i: its name, its levels, its rules and its default level.
func (s *Space) validateDerived(i int, columns columnNames) error {
	d := &s.Derived[i]
	field := invalid.Index("derived", i)
	if err := columns.add(field, "derived label", d.Name); err != nil {
		return err
	}
	if len(d.Levels) == 0 || len(d.Levels) > MaxLevels {
		return invalid.Errorf(field+".levels", "derived label %q has %d levels; 1 to %d are allowed",
			d.Name, len(d.Levels), MaxLevels)
	}

	names := make(map[string]bool, len(d.Levels))
	for l, name := range d.Levels {
		if err := validateLevelName(invalid.Index(field+".levels", l), name); err != nil {
			return err
		}
		if names[name] {
			return invalid.Errorf(invalid.Index(field+".levels", l), "derived label %q has level %q twice",
				d.Name, name)
		}
		names[name] = true
	}

	if len(d.Rules) == 0 || len(d.Rules) > MaxRules {
		return invalid.Errorf(field+".rules", "derived label %q has %d rules; 1 to %d are allowed",
			d.Name, len(d.Rules), MaxRules)
	}

	for r := range d.Rules {
		rule := &d.Rules[r]
		ruleField := invalid.Index(field+".rules", r)
		if len(rule.When) == 0 {
			return invalid.Errorf(ruleField+".when", "the rule matches every scenario").
				WithRemedy("use otherwise instead")
		}
		if len(rule.When) > MaxSets {
			return invalid.TooMany(ruleField+".when", len(rule.When), "level sets", MaxSets)
		}

		for _, set := range rule.When {
			if err := s.validateSet(ruleField+".when", set); err != nil {
				return err
			}
		}
		if rule.Level < 0 || rule.Level >= len(d.Levels) {
			return invalid.Errorf(ruleField+".level", "derived label %q has no level %d", d.Name, rule.Level)
		}
	}

	if d.Otherwise < 0 || d.Otherwise >= len(d.Levels) {
		return invalid.Errorf(field+".otherwise", "derived label %q has no level %d", d.Name, d.Otherwise)
	}
	return nil
}
