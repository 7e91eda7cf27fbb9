package spec

import (
	"strings"
	"testing"

	loopspace "hone/loop/space"
)

// A target that moves leaves a document as its author wrote it, but for the shares.
func TestSetTarget(t *testing.T) {
	const doc = `# by hand
name: parts
factors:
  - name: light  # by the window
    levels: {low: 0.20, "day, bright": 0.8}
  - name: distance
    edges: [0, 1, 2]
    target: [0.6, 0.4]   # near
  - name: part
    levels: [nut, 'bolt']
  - name: hand
    levels:
      - name: none
        target: 0.5
      - {name: one, target: 0.5}
  - name: side
    levels:
      - left
      - right  # rare
`

	const want = `# by hand
name: parts
factors:
  - name: light  # by the window
    levels: {low: 0.7, "day, bright": 0.3}
  - name: distance
    edges: [0, 1, 2]
    target: [0.7, 0.3]   # near
  - name: part
    levels: [{name: nut, target: 0.7}, {name: 'bolt', target: 0.3}]
  - name: hand
    levels:
      - name: none
        target: 0.7
      - {name: one, target: 0.3}
  - name: side
    levels:
      - {name: left, target: 0.7}
      - {name: right, target: 0.3}  # rare
`

	space, err := ParseSpace([]byte(doc))
	if err != nil {
		t.Fatal(err)
	}

	for f := range space.Factors {
		space.Factors[f].Levels[0].Target, space.Factors[f].Levels[1].Target = .7, .3
	}

	if got, err := SetTarget([]byte(doc), &space); err != nil || string(got) != want {
		t.Errorf("%v\n%s", err, Unified("want", "got", want, string(got)))
	}

	// Edges alone have equal shares, which stand nowhere: the line is added.
	bare := strings.Replace(doc, "    target: [0.6, 0.4]   # near\n", "", 1)
	if got, err := SetTarget([]byte(bare), &space); err != nil || string(got) != strings.Replace(want, "   # near", "", 1) {
		t.Errorf("%v\n%s", err, got)
	}
}

// So does one whose shares depend on another factor, row by row.
func TestSetTargetGiven(t *testing.T) {
	const doc = `name: parts
factors:
  - {name: scene, levels: {bench: 0.6, tray: 0.4}}
  - name: light
    levels: [low, day, glare]
    given:
      scene:
        bench: {low: 0.1, day: 0.9} # by night
        tray: [0.2, 0.3, 0.5]
`
	space, err := ParseSpace([]byte(doc))
	if err != nil {
		t.Fatal(err)
	}

	space.Factors[1].Given.Rows = [][]float64{{.4, .6, 0}, {.5, .3, .2}}
	want := strings.NewReplacer("{low: 0.1, day: 0.9}", "{low: 0.4, day: 0.6}", "[0.2, 0.3, 0.5]", "[0.5, 0.3, 0.2]").Replace(doc)
	if got, err := SetTarget([]byte(doc), &space); err != nil || string(got) != want {
		t.Errorf("%v\n%s", err, Unified("want", "got", want, string(got)))
	}
}

// And one whose factors go together in classes, or in a table: a factor that has drifted moves there.
func TestSetTargetClasses(t *testing.T) {
	const factors = `name: parts
factors:
  - {name: light, levels: [low, day]}
  - {name: part, levels: [nut, bolt]}
`

	for doc, want := range map[string]string{
		factors + `target:
  joint:
    factors: [light, part]
    rows: # counted in May
      - [low, nut, 0.4]
      - [low, bolt, 0.1]  # rare
      - [day, bolt, 0.5]
`: factors + `target:
  joint:
    factors: [light, part]
    rows: # counted in May
      - [low, nut, 0.64]
      - [low, bolt, 0.16]  # rare
      - [day, bolt, 0.2]
`,
		factors + `target:
  mixture:
    - {share: 0.5, levels: {light: {low: 1}, part: [0.8, 0.2]}}
    - share: 0.5
      levels:
        light: {day: 1}
        part: {bolt: 1}
`: factors + `target:
  mixture:
    - {share: 0.8, levels: {light: {low: 1}, part: [0.8, 0.2]}}
    - share: 0.2
      levels:
        light: {day: 1}
        part: {bolt: 1}
`,
	} {
		space, err := ParseSpace([]byte(doc))
		if err != nil {
			t.Fatal(err)
		}

		drift, err := space.Drift([]loopspace.Sighting{{Factor: 0, Value: "low", Things: 8e8}, {Factor: 0, Value: "day", Things: 2e8}})
		if err != nil {
			t.Fatal(err)
		}
		next, err := space.Retarget(&drift)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := SetTarget([]byte(doc), next); err != nil || string(got) != want {
			t.Errorf("%v\n%s", err, Unified("want", "got", want, string(got)))
		}
	}
}
