package chat

import (
	"fmt"
	"testing"
)

var files = map[string]string{
	`[{"role":"user","content":"Hi"},{"role":"assistant","content":"Grüße"}]`:                                  "[{user Hi} {assistant Grüße}]",
	`{"messages":[{"role":"user","content":""}],"tools":[]}`:                                                   "[{user }]",
	`[{"role":"user","content":[{"type":"text","text":"What is it?"},{"type":"image"}]}]`:                      "[{user What is it?\n[image]}]",
	`[{"role":"assistant","content":null,"tool_calls":[{"function":{"name":"add","arguments":"{\"a\":1}"}}]}]`: `[{assistant [add {"a":1}]}]`,
	`[{"role":"tool","content":{"sum":1}}]`:                                                                    `[{tool {"sum":1}}]`,
	`[{"role":"goalkeeper","box":[1,2,3,4]}]`:                                                                  "[]",
	`[{"content":"Hi"}]`: "[]",
	`{"messages":3}`:     "[]",
	`[]`:                 "[]",
	`[{"role":"user"`:    "[]",
}

func TestParse(t *testing.T) {
	for file, want := range files {
		if got := fmt.Sprint(Parse([]byte(file))); got != want {
			t.Errorf("%s: %s", file, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	for file := range files {
		f.Add([]byte(file))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		for _, m := range Parse(file) {
			if m.Role == "" {
				t.Errorf("%s has a message without a role", file)
			}
		}
	})
}
