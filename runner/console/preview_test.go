package console

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"

	"hone/api"
	"hone/dataset/files/records"
	"hone/loop"
)

func TestEachColumnOfARowIsPrinted(t *testing.T) {
	var got string
	p := Preview{Notef: func(format string, args ...any) { got = fmt.Sprintf(format, args...) }}
	row := fmt.Sprintf(`{"body": "%0900d", "label": "spam"}`, 0)

	p.Add("a", new(api.Described), []loop.Member{{Ext: records.Member, Bytes: []byte(row)}})

	if !strings.HasSuffix(got, `0…, label: "spam"}`) {
		t.Error(got)
	}
}

func TestThreeDifferentSamplesArePrintedWithTheirLabels(t *testing.T) {
	var picture bytes.Buffer
	png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8)))
	with := func(name, content string) []loop.Member {
		return []loop.Member{{Ext: "image.png", Bytes: picture.Bytes()}, {Ext: name, Bytes: []byte(content)}}
	}
	var got string
	p := Preview{ClassFactor: "part", Notef: func(format string, args ...any) { got += fmt.Sprintf(format+"\n", args...) }}
	const tip = `[{"class": "bolt", "points": {"tip": [3, 4], "head": null}}]`
	nut := &api.Described{Scenario: map[string]any{"part": "nut"}}

	p.Add("a", nut, with("text.txt", "M8\n"))
	p.Add("a", nut, with("text.txt", "the other arm's"))
	p.Add("b", nut, append(with("class.txt", "bolt"), loop.Member{Ext: "keypoints.json", Bytes: []byte(tip)}))
	p.Add("c", new(api.Described), with("boxes.json", `[{"class": "nut", "box": [1, 2, 3, 4]}]`))
	p.Add("d", nut, nil)

	want := `Sample 1: image.png, text.txt "M8"; class "nut"
Sample 2: image.png, class.txt, keypoints.json; class "bolt"; bolt [tip (3, 4)]
Sample 3: image.png, boxes.json; nut 3×4 at (1, 2)
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
