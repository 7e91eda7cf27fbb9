package gate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

// configuredGate is a gate with a campaign's validated parameters.
type configuredGate struct {
	gate  Gate
	setup loop.GateSetup
	// plan is nil if the gate is not configurable.
	plan *Plan
	// strata lists the factors that form the strata, and explicit the thresholds that need no calibration, by check.
	strata   []int
	explicit map[string]float64
	// accepted lists the samples of campaign that reviewers accepted and that calibrate the gate, and outdated those of
	// them that another version of the gate scored.
	campaign string
	accepted []reviewedSample
	outdated []loop.Digest
}

// configure validates the setups of the named gates. Its errors are *loop.Error with a field of the campaign document.
func (s *Stage) configure(space *loop.Space, names []string, gating *loop.Gating) ([]configuredGate, error) {
	gates, err := s.lookupGates(names)
	if err != nil {
		return nil, err
	}

	all := make([]configuredGate, len(gates))
	for i, g := range gates {
		c := &all[i]
		c.gate = inVersionOf(gating, g)
		if gating != nil {
			c.setup = gating.Setups[names[i]]
		}
		if err := c.validate(space); err != nil {
			return nil, gateFieldError(i, names[i], err)
		}
		c.selectReviewed(gating)
	}
	return all, nil
}

// gateFieldError makes the field of an error relative to the campaign document.
func gateFieldError(i int, name string, err error) *loop.Error {
	fieldErr := loop.Error{Problem: err.Error()}
	if e, ok := invalid.As(err); ok {
		fieldErr = *e
	}
	fieldErr.Field = strings.TrimSuffix(fmt.Sprintf("gates[%d].%s.%s", i, name, fieldErr.Field), ".")
	return &fieldErr
}

// validate checks the gate's parameters, and sets its plan. For a calibrated gate it also resolves the strata and the
// explicit thresholds.
func (c *configuredGate) validate(space *loop.Space) error {
	g, ok := c.gate.(Configurable)
	if !ok {
		if len(c.setup.Parameters) > 0 {
			return invalid.Errorf("", "gate %q has no parameters", c.gate.Name()).WithRemedy("write only its name")
		}
		return nil
	}

	parameters := json.RawMessage(cmp.Or(string(c.setup.Parameters), "{}"))
	var values map[string]any
	if err := json.Unmarshal(parameters, &values); err != nil {
		return &loop.Error{Problem: "the parameters are not a JSON object"}
	}
	if err := checkDeclared(g.Name(), g.Parameters(), values); err != nil {
		return err
	}

	plan, err := g.Configure(space, parameters)
	if _, isFieldErr := invalid.As(err); isFieldErr {
		return err
	} else if err != nil { // Configure does no I/O, so the parameters are at fault
		return &loop.Error{Problem: err.Error()}
	}

	c.plan = &plan

	// Load is for a gate that gives its own verdicts, and Fit for a calibrated gate, which only scores.
	if (plan.Load == nil) == (plan.Fit == nil) {
		return errors.New("the gate's plan must have either Load or Fit")
	}
	if plan.Fit == nil {
		return nil
	}

	plan.CalibrateOn = cmp.Or(plan.CalibrateOn, "reference")
	c.strata, err = strataFactors(space, values, plan.Private)
	if err != nil {
		return err
	}
	_, hasReference := values[plan.CalibrateOn]
	return c.readThresholds(values["thresholds"], hasReference)
}

// checkDeclared compares parameter values with their declarations.
func checkDeclared(gate string, declared []loop.GateParameter, values map[string]any) error {
	names := lists.Map(declared, func(p loop.GateParameter) string { return p.Name })
	for _, name := range lists.SortedKeys(values) {
		i := slices.Index(names, name)
		if i < 0 {
			return invalid.Errorf(name, "gate %q has no parameter %q", gate, name).
				WithRemedy("%s", cmp.Or(spec.Suggest(name, names), "it has no parameters; write only its name"))
		}

		if ok, want := hasType(values[name], declared[i].Type); !ok {
			fieldErr := invalid.Errorf(name, "%s is not %s", jsonText(values[name]), want)
			if _, isText := values[name].(string); isText && declared[i].Type == loop.ParameterList {
				fieldErr.Remedy = "write [" + jsonText(values[name]) + "]"
			}
			return fieldErr
		}
	}

	for _, p := range declared {
		if _, given := values[p.Name]; p.Required && !given {
			return invalid.Errorf("", "gate %q needs the parameter %q", gate, p.Name).
				WithRemedy("write {%s: {%s: ...}}", gate, p.Name)
		}
	}
	return nil
}

// hasType reports whether a decoded JSON value has a parameter's type, and describes that type for an error message.
func hasType(value any, t loop.ParameterType) (ok bool, want string) {
	switch t {
	case loop.ParameterNumber:
		_, ok = value.(float64)
		return ok, "a number"
	case loop.ParameterInteger:
		x, ok := value.(float64)
		return ok && x == math.Trunc(x), "an integer"
	case loop.ParameterBoolean:
		_, ok = value.(bool)
		return ok, "true or false"
	case loop.ParameterList:
		_, ok = value.([]any)
		return ok, "a list"
	case loop.ParameterObject:
		_, ok = value.(map[string]any)
		return ok, "a mapping"
	case loop.ParameterDataset:
		text, _ := value.(string)
		return text != "", "a dataset, NAME or NAME@VERSION"
	default:
		_, ok = value.(string)
		return ok, "a string"
	}
}

// jsonText formats a decoded JSON value for an error message.
func jsonText(value any) string {
	text, _ := json.Marshal(value)    // it was decoded from JSON
	return fmt.Sprintf("%.60s", text) // at most 60 characters
}

// classParameter returns the index of the factor that a gate's parameter "class" names, or else [ClassFactor], which is
// -1 if the space has no such factor.
func classParameter(space *loop.Space, values map[string]any) (int, error) {
	if name, given := values["class"].(string); given && name != "" {
		return namedFactor(space, "class", name)
	}
	return ClassFactor(space), nil
}

// namedFactor returns the index of the factor that a JSON value names. field locates the value in an error.
func namedFactor(space *loop.Space, field string, value any) (int, error) {
	name, _ := value.(string)
	if f := space.Factor(name); f >= 0 {
		return f, nil
	}
	known := spaces.FactorNames(space)
	return -1, invalid.Errorf(field, "space %q has no factor %s", space.Name, jsonText(value)).
		WithRemedy("%s", spec.Suggest(name, known))
}

// strataFactors returns the factors that form the strata: those in the parameter "by" or, by default, the class. A
// private gate (see [Plan.Private]) has a single stratum, and so no factors.
func strataFactors(space *loop.Space, values map[string]any, private bool) (factors []int, err error) {
	class, err := classParameter(space, values)
	if err != nil {
		return nil, err
	}

	list, given := values["by"].([]any)
	if private && len(list) > 0 {
		return nil, invalid.Errorf("by", "this gate has one threshold for all samples").WithRemedy("remove by")
	}
	if !given && !private && class >= 0 {
		return []int{class}, nil
	}
	return namedFactors(space, "by", list)
}

// namedFactors resolves a parameter that lists factors.
func namedFactors(space *loop.Space, parameter string, list []any) (factors []int, err error) {
	for i, item := range list {
		field := invalid.Index(parameter, i)
		f, err := namedFactor(space, field, item)
		if err != nil {
			return nil, err
		}
		if slices.Contains(factors, f) {
			return nil, invalid.Errorf(field, "factor %q is named twice", item).WithRemedy("remove one")
		}
		factors = append(factors, f)
	}
	return factors, nil
}

// readThresholds sets c.explicit from the value of the parameter "thresholds". Without a reference to calibrate on, the
// checks' defaults apply too.
func (c *configuredGate) readThresholds(value any, hasReference bool) error {
	c.explicit = map[string]float64{}
	names := make([]string, len(c.plan.Checks))
	for i, check := range c.plan.Checks {
		names[i] = check.Name
		if check.Default != nil && !hasReference {
			c.explicit[check.Name] = *check.Default
		}
	}

	given, _ := value.(map[string]any)
	for _, name := range lists.SortedKeys(given) {
		threshold, isNumber := given[name].(float64)
		field := "thresholds." + name
		switch {
		case !slices.Contains(names, name):
			return invalid.Errorf(field, "gate %q has no check %q", c.gate.Name(), name).
				WithRemedy("%s", spec.Suggest(name, names))
		case !isNumber:
			return invalid.Errorf(field, "%s is not a number", jsonText(given[name])).
				WithRemedy("hone gate test shows the scores of a dataset")
		}
		c.explicit[name] = threshold
	}
	return nil
}

// budgetedChecks counts the checks that share the campaign's false-rejection budget: those that are calibrated, and
// reject samples instead of flagging them for review.
func (c *configuredGate) budgetedChecks() (n int) {
	if c.plan == nil {
		return 0
	}
	for _, check := range c.plan.Checks {
		if _, explicit := c.explicit[check.Name]; !explicit && check.Flag == "" {
			n++
		}
	}
	return n
}

// label is the gate as a sample's row records it: NAME@VERSION, followed by +ID if it has parameters.
func (c *configuredGate) label() string {
	return versionsOf([]Gate{c.gate}) + humanize.Optional("+%s", c.setup.ID())
}
