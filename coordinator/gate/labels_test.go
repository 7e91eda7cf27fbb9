package gate

import (
	"image"
	"image/color"
	"image/draw"
	"strings"
	"testing"

	"hone/loop"
)

func TestLabelGeometry(t *testing.T) {
	// Object 1 is a square of 40 pixels whose right half object 2 hides.
	mask := image.NewGray(image.Rect(0, 0, 100, 80))
	for i, r := range []image.Rectangle{image.Rect(10, 10, 50, 50), image.Rect(30, 0, 70, 60)} {
		draw.Draw(mask, r, image.NewUniform(color.Gray{Y: uint8(i + 1)}), image.Point{}, draw.Src)
	}

	content := encode(t, mask)
	const modal, amodal, front = "[10,10,20,40]", "[10,10,40,40]", "[30,0,40,60]"

	space, gates := &world(t).Space, map[string]Gate{}
	for name, parameters := range map[string]string{"bare": "", "modal": `{"geometry":"modal"}`, "amodal": `{"geometry":"amodal"}`, "exact": `{"geometry":"modal","tolerance":0}`} {
		var err error
		if gates[name], err = loadBuiltIn(t, space, "labels", parameters); err != nil {
			t.Fatal(err)
		}
	}

	for name, c := range map[string]struct {
		boxes   []string
		point   string // of object 1
		noMask  bool
		rejects string // the gates that reject it
		reason  string
	}{
		"a modal box":                         {boxes: []string{modal, front}, point: "[15,20]"},
		"an amodal box":                       {boxes: []string{amodal, front}, rejects: "modal exact", reason: "boxes.json: object 1, part: its box extends 20.0 pixels beyond its mask"},
		"a box off by 2 pixels":               {boxes: []string{"[12,8,20,40]", front}},
		"a box off by a tenth":                {boxes: []string{"[14,10,20,40]", front}, rejects: "exact", reason: "4.0 pixels"},
		"a box off by more":                   {boxes: []string{"[10,15,20,40]", front}, rejects: "modal amodal exact", reason: "mask.png: object 1, part: its mask extends 5.0 pixels beyond its box"},
		"objects in another order":            {boxes: []string{front, modal}, rejects: "modal amodal exact", reason: "beyond its box"},
		"corners instead of a size":           {boxes: []string{"[10,10,30,50]", front}, rejects: "modal exact", reason: "beyond its mask"},
		"a wholly hidden object":              {boxes: []string{modal, front, "[40,20,10,10]"}, rejects: "modal exact", reason: "object 3, part: it has a box but no mask pixels"},
		"an object thinner than a pixel":      {boxes: []string{modal, front, "[80,20,0.4,30]"}},
		"an unlabelled keypoint":              {boxes: []string{modal, front}, point: "null"},
		"a keypoint of visibility 0":          {boxes: []string{modal, front}, point: "[0,0,0]"},
		"a keypoint on the outline":           {boxes: []string{modal, front}, point: "[30,50]"},
		"an occluded keypoint, modal box":     {boxes: []string{modal, front}, point: "[45,20,1]"},
		"an occluded keypoint, amodal box":    {boxes: []string{amodal, front}, point: "[45,20,1]", rejects: "modal exact", reason: "beyond its mask"},
		"a hidden keypoint marked as visible": {point: "[45,20]", rejects: "modal amodal exact", reason: "keypoints.json: object 1, part: the visible keypoint tip is more than"},
		"a keypoint near its mask":            {point: "[33,20]", rejects: "exact", reason: "more than 2 pixels from its mask"},
		"a keypoint outside its box":          {boxes: []string{modal, front}, point: "[20,70]", noMask: true, rejects: "modal amodal exact", reason: "20.0 pixels outside its box"},
		"only boxes":                          {boxes: []string{amodal}, noMask: true},
		"only a mask":                         {},
	} {
		members := []loop.Member{{Ext: "image.png", Bytes: content}}
		if !c.noMask {
			members = append(members, loop.Member{Ext: "mask.png", Bytes: content})
		}
		if c.boxes != nil {
			members = append(members, loop.Member{Ext: "boxes.json", Bytes: []byte(`[{"class":"part","box":` + strings.Join(c.boxes, `},{"class":"part","box":`) + `}]`)})
		}
		if c.point != "" {
			members = append(members, loop.Member{Ext: "keypoints.json", Bytes: []byte(`[{"class":"part","points":{"tip":` + c.point + `}},{"class":"part","points":{"tip":[50,30]}}]`)})
		}

		for mode, g := range gates {
			ok, reason, _ := judge(t, g, &Sample{Members: members})
			if ok == strings.Contains(" "+c.rejects, " "+mode) || !ok && !strings.Contains(reason, c.reason) {
				t.Errorf("%s, %s: accepted %v, %q", name, mode, ok, reason)
			}
		}
	}
}
