package spec

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/decide"
	"hone/loop/keytag"
	"hone/loop/space"
)

// FormatPolicy returns a document with every setting of a policy, which [ParsePolicy] reads as the same policy. A comment
// gives the default of each setting that differs from it.
func FormatPolicy(p *decide.Policy) string {
	defaults := decide.DefaultPolicy()
	decide.SetObjective(&defaults, cmp.Or(p.Objective, "accuracy"))
	defaults.Objective = ""
	defaults.Name = p.Name
	defaults.Owner = p.Owner
	defaults.SignOff = decide.DefaultSignOff()

	var b strings.Builder
	writeSettings(&b, "", reflect.ValueOf(spelledOut(*p)), reflect.ValueOf(spelledOut(defaults)))
	writeOverrides(&b, Pins, p.Pins)
	writeOverrides(&b, Bans, p.Bans)
	return b.String()
}

// spelledOut fills in the defaults that a policy stores as empty values.
func spelledOut(p decide.Policy) decide.Policy {
	p.Objective = cmp.Or(p.Objective, "accuracy")
	p.Failures = cmp.Or(p.Failures, decide.FailuresAuto)
	p.Curriculum.Schedule = cmp.Or(p.Curriculum.Schedule, decide.ScheduleEvidence)
	p.TiltStrength = cmp.Or(p.TiltStrength, new(1.0))
	return p
}

// writeSettings writes the keys of a struct, each after prefix. defaults is a struct of the same type.
func writeSettings(b *strings.Builder, prefix string, settings, defaults reflect.Value) {
	for _, key := range keytag.Keys(settings.Type()) {
		value := settings.FieldByIndex(key.Index)
		byDefault := defaults.FieldByIndex(key.Index)
		switch {
		case key.Name == "sign_off" && value.IsZero(): // the key's presence turns sign-off on
			fmt.Fprintf(b, "# %s:\n", key.Name)
			writeSettings(b, "#   ", byDefault, byDefault)
		case value.Kind() == reflect.Struct:
			fmt.Fprintf(b, "%s%s:\n", prefix, key.Name)
			writeSettings(b, prefix+"  ", value, byDefault)
		case formatSetting(value) == "": // an owner or a list of factors that is not set
		case formatSetting(value) == formatSetting(byDefault):
			fmt.Fprintf(b, "%s%s: %s\n", prefix, key.Name, formatSetting(value))
		default:
			fmt.Fprintf(b, "%s%s: %s  # default: %s\n",
				prefix, key.Name, formatSetting(value), cmp.Or(formatSetting(byDefault), "all"))
		}
	}
}

// formatSetting formats a scalar or a list of strings as YAML. It returns "" for an empty string or list.
func formatSetting(setting reflect.Value) string {
	switch value := reflect.Indirect(setting).Interface().(type) {
	case float64:
		return humanize.Decimal(value)
	case string:
		if value == "" {
			return ""
		}
		return formatText(value)
	case []string:
		return humanize.Optional("[%s]", strings.Join(lists.Map(value, formatText), ", "))
	default:
		return fmt.Sprint(value)
	}
}

// formatText returns a string as a YAML scalar. One such as true or 12 needs quotes, or it would not be read as text.
func formatText(s string) string {
	if plainScalar.MatchString(s) && scalarKind(s) == text {
		return s
	}
	return jsonString(s)
}

func writeOverrides(b *strings.Builder, list string, overrides []space.Override) {
	if len(overrides) == 0 {
		fmt.Fprintf(b, "%s: []\n", list)
		return
	}

	fmt.Fprintf(b, "%s:\n", list)
	for i := range overrides {
		fmt.Fprintf(b, "  - %s\n", formatOverride(&overrides[i], list, false /* quoted */))
	}
}
