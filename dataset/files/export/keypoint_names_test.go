package export

import (
	"encoding/json"
	"strings"
	"testing"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

func TestRealPointsTakeTheTermsOfTheSamples(t *testing.T) {
	for _, c := range []struct{ class, keypoints, clicks, want string }{
		{"hand", "thumb tip", "tip Thumb", `[{"class":"hand","box":[0,5,9,0],"points":{"thumb":[9,5],"tip":[0,5]}`},
		{"pupil", "centre", "pupil", `[{"class":"pupil","box":[0,0,0,0],"points":{"centre":[0,5]}`},
		{"pupil", "centre", "object", `[{"class":"pupil","box":[0,0,0,0],"points":{"centre":[0,5]}`},
		{"hand", "thumb tip", "tip tip", "give those of each hand one group_id"},
		{"hand", "thumb tip", "hand", "give both the same names"},
	} {
		clicks := strings.Fields(c.clicks)
		objects := lists.Tabulate(len(clicks), func(i int) annotation.Object {
			points := map[string]*annotation.Point{clicks[i]: {X: float64(9 * i), Y: 5}}
			return annotation.Object{Class: clicks[i], Points: points, Order: clicks[i : i+1]}
		})

		fitted, err := fitPoints(objects, []loop.ObjectClass{{Name: c.class, Keypoints: strings.Fields(c.keypoints)}})

		got, _ := json.Marshal(fitted)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%s: got %s, want %s", c.clicks, got, c.want)
		}
	}
}
