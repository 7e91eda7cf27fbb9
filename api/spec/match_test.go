package spec

import "testing"

// A name is found however people spell it, and none is where it could be another one.
func TestAlike(t *testing.T) {
	names := []string{"distance_m", "light", "Light.1", "ISO", "iso", "Grosse", "--"}
	for name, want := range map[string]int{"light": 1, "Distance m": 0, "DISTANCE-M": 0, "Distance (m)": 0, "Größe": 5, "?": -1, "ｌｉｇｈｔ": 1, "light1": 2, "iso": 4, "Iso": -1, "lights": -1} {
		if got := Alike(name, names); got != want {
			t.Errorf("%q is name %d, want %d", name, got, want)
		}
	}
}

func TestLevelOf(t *testing.T) {
	names := []string{"Low", "yes", "no", "absent"}
	for text, want := range map[string]string{"low": "Low", " LOW. ": "Low", "True": "yes", "0": "no", "falsch": "no", "Absent": "absent", "lower": ""} {
		if got, ok := LevelOf(text, names); got != want || ok != (want != "") {
			t.Errorf("%q means %q, want %q", text, got, want)
		}
	}
}
