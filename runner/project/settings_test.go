package project

import (
	"strings"
	"testing"
)

func TestAnInvalidKeyIsNamedWithWhatItTakes(t *testing.T) {
	for text, want := range map[string]string{
		"train: fit {data}\nslots: two": `slots: got "two"; write a number of processes`,
		"inputs: textures":              `inputs: got "textures"; write a list`,
		"train: [python3, fit.py]":      "train: got a list; write a shell command",
		"outcomes: results.csv":         "write a file for each evaluation set",
		"like: {folder: photos}":        "like: got a map",
		"camera: maybe":                 "write true",
		"gates: [blank]":                "gates: got a list",
		"slot: 2":                       "its keys are setup, generator",
	} {
		if _, err := parseCommands([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
