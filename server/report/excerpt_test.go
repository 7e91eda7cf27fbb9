package report

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"hone/loop"
)

func TestExcerpt(t *testing.T) {
	member := func(name, text string) loop.Member { return loop.Member{Ext: name, Bytes: []byte(text)} }
	chat := member("chat.json", `{"messages":[{"role":"user","content":"`+strings.Repeat("ü", 100)+`"},{"role":"assistant","content":"<b>No.</b>"}]}`)
	label, prose := member("label.json", `{"a":1}`), member("text.txt", "Once.\n")
	for want, members := range map[string][]loop.Member{
		"[{user üüüüü…} {assistant <b>No.</b>}]": {chat, label, prose},
		"[{text.txt Once.}]":                     {label, prose},
		`[{label.json {"a":1}}]`:                 {label},
		"[]":                                     {member("latent.npy", "\x93NUMPY\x00")},
	} {
		if got := fmt.Sprint(Excerpt(members, 21)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}

	if files := Preview([]loop.Member{chat, label}).Files; len(files[0].Turns) != 2 || files[0].Text != "" || files[0].Truncated || files[1].Text != `{"a":1}` {
		t.Errorf("%+v", files)
	}

	var page bytes.Buffer
	sheet := ContactSheet{Samples: []Contact{{Text: Excerpt([]loop.Member{chat}, 100)}}}
	if err := sheet.WriteHTML(&page); err != nil || !strings.Contains(page.String(), "&lt;b&gt;No.") || strings.Contains(page.String(), "no image") {
		t.Errorf("%v\n%s", err, &page)
	}
	if err := sheet.WritePNG(&page); err != nil {
		t.Error(err)
	}
}
