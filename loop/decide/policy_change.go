package decide

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"hone/loop/space"
)

// PolicyChange is one key in which two policies differ.
type PolicyChange struct {
	// Key is the path of the key. For a pin or ban it names the slice: pins[light=low].
	Key string `json:"key"`
	// From and To are its values; empty if one policy has none.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

func (c PolicyChange) String() string {
	switch {
	case c.From == "":
		return c.Key + ": " + c.To
	case c.To == "":
		return c.Key + " removed"
	}
	return c.Key + " " + c.From + " → " + c.To
}

// Changes lists the keys in which other differs from p, in the order of a policy document. Default values are
// shown explicitly, and the version is ignored.
func (p *Policy) Changes(other *Policy) []PolicyChange {
	before := *p
	after := *other
	before.TiltStrength = new(p.tiltStrength())
	after.TiltStrength = new(other.tiltStrength())
	before.Failures = cmp.Or(p.Failures, FailuresAuto)
	after.Failures = cmp.Or(other.Failures, FailuresAuto)
	return policyChanges(nil, "", reflect.ValueOf(before), reflect.ValueOf(after))
}

var overrideListType = reflect.TypeFor[[]space.Override]()

// policyChanges appends the differences between two structs of the same type, recursively. A key is the path of JSON
// names that leads to a field.
func policyChanges(out []PolicyChange, path string, before, after reflect.Value) []PolicyChange {
	for i := range before.NumField() {
		key, _, _ := strings.Cut(before.Type().Field(i).Tag.Get("json"), ",")
		if path != "" {
			key = path + "." + key
		}

		from := before.Field(i)
		to := after.Field(i)
		switch {
		case key == "version" || reflect.DeepEqual(from.Interface(), to.Interface()):
		case from.Kind() == reflect.Struct:
			out = policyChanges(out, key, from, to)
		case from.Type() == overrideListType:
			out = overrideChanges(out, key, from.Interface().([]space.Override), to.Interface().([]space.Override))
		default:
			out = append(out, PolicyChange{Key: key, From: settingText(from), To: settingText(to)})
		}
	}

	return out
}

// overrideChanges matches overrides by slice, because their order is irrelevant.
func overrideChanges(out []PolicyChange, list string, before, after []space.Override) []PolicyChange {
	for i := range before {
		c := PolicyChange{Key: list + "[" + before[i].Words() + "]", From: before[i].Settings()}
		if j := findOverride(after, before[i].Slice); j >= 0 {
			c.To = after[j].Settings()
		}
		if c.From != c.To {
			out = append(out, c)
		}
	}

	for j := range after {
		if findOverride(before, after[j].Slice) < 0 {
			out = append(out, PolicyChange{Key: list + "[" + after[j].Words() + "]", To: after[j].Settings()})
		}
	}
	return out
}

// settingText formats a setting's value. Lists and maps are written as JSON, and as "" if they are empty.
func settingText(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Pointer:
		return settingText(v.Elem())
	case reflect.Slice, reflect.Map:
		if v.Len() == 0 {
			return ""
		}
		if text, err := json.Marshal(v.Interface()); err == nil {
			return string(text)
		}
	default:
	}
	return fmt.Sprint(v.Interface())
}

// findOverride returns the index of the override of exactly this slice, or -1.
func findOverride(overrides []space.Override, slice map[string]string) int {
	return slices.IndexFunc(overrides, func(o space.Override) bool { return maps.Equal(o.Slice, slice) })
}
