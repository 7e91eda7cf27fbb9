package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseGates(t *testing.T) {
	const configured = `[format a] {"by":["class"],"n":1000,"on":true,"reference":"real@2","thresholds":{"noise":0.5}}`
	for list, want := range map[string]string{
		"":                "[] ",
		"format, a,":      "[format a] ",
		"format,{a: {}}":  "[format a] ",
		"[format, {a: }]": "[format a] ",
		"format,{a: {reference: real@2, by: [class], thresholds: {noise: 0.50}, on: true, n: 1e3}}":   configured,
		`format, a: {"n": 1000, "on": true, thresholds: {noise: .5}, by: [class], reference: real@2}`: configured,

		"{a: real}":                      `gates[0].a: a mapping of parameters is expected, not "real"`,
		"{a: {}, b: {}}":                 "gates[0]: an entry names one gate, but this one has 2 keys",
		"{a: {seed: 9007199254740993}}":  "gates[0].a.seed: 9007199254740993 would be rounded",
		"{a: {by: [class}}":              "gates: this is not YAML",
		"[[a]]":                          "gates[0]: text is expected",
		"[a]\nfalse_rejections: 0.5 # ]": "false_rejections: unknown key",
	} {
		names, setups, err := ParseGates(list)
		got := fmt.Sprintf("%v %s", names, string(setups["a"].Parameters))
		if err != nil && !strings.HasPrefix(err.Error(), want) || err == nil && got != want {
			t.Errorf("%s:\n got %s, %v\nwant %s", list, got, err, want)
		}
	}
}
