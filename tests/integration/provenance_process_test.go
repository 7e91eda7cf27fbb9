package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// C13: the replacement of a withdrawn sample is published, and every sample records its provenance.
func TestReplacementsAndProvenance(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 40, rounds: 1, gates: [format], evaluation: {target: 10}")
	s.published(1)
	version := s.query("SELECT DISTINCT generator FROM shapes.samples")
	s.holds("bool_and(gates = 'format@2,media@3') FROM shapes.samples")
	s.expect("dataset show c@1", 0, version, "format@2")

	bad := s.query("SELECT digest FROM shapes.samples WHERE split = 'train' ORDER BY 1 LIMIT 1")
	s.expect("sample withdraw "+bad+" --reason mirrored", 0)
	s.awaitDataset("c.revised", 1)
	s.expect("dataset verify c.revised@1", 0, "good")
	s.expect("dataset show c@1", 0, "c.revised@1")
	s.expect("dataset show c.revised@1", 0, "40")

	// A campaign that pins another version gets no sample from this worker; one that pins this version does.
	for name, generator := range map[string]string{"other": "shapes@0.0.1", "same": version} {
		document := fmt.Sprintf("{name: %s, space: shapes, policy: p, generator: %q, samples: 20, rounds: 1, learn_from: [{model_line: net}]}", name, generator)
		if code, _, stderr := hone(t, document, "campaign", "create", "-", "--server", s.server); code != 0 {
			t.Fatal(stderr)
		}
	}
	s.awaitDataset("same", 1)
	if other := s.look("other"); other.Committed+other.InFlight != 0 {
		t.Errorf("a worker of another version was leased samples: %+v", other.Counts)
	}
	s.expect("campaign show other", 0, "shapes@0.0.1")
	s.expect("dataset diff c@1 same@1", 0, "format@2")
}

// A version and its mixtures keep the generator version and gates of samples that are withdrawn, rejected or erased (C13).
func TestProvenanceOutlastsRevocation(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, "", "samples: 6, rounds: 1, gates: [format]")
	s.published(1)
	want := api.MadeBy{Generator: s.query("SELECT DISTINCT generator FROM shapes.samples"), Gates: "format@2,media@3"}
	_, err := s.client.Operate(s.ctx, api.Operate{Publish: &api.Publish{Name: "mix", Sources: []string{"c@1"}}})
	noError(t, err)
	digests := strings.Fields(s.query(`SELECT digest FROM shapes.samples WHERE split = 'train' ORDER BY "index"`))
	s.expect("sample withdraw "+digests[0]+" --reason mirrored", 0)
	s.expect("review c r1-t0-i1-a0 --verdict reject --reason blurred", 0)
	s.expect("sample erase "+digests[2]+" --reason requested --yes", 0)
	s.expect("sample why "+digests[1], 0, want.Generator, want.Gates)

	for _, name := range []string{"c", "mix"} {
		p, err := s.client.Provenance(s.ctx, name, 1, false)
		if err != nil || !slices.Equal(p.Made, []api.MadeCount{{MadeBy: want, Samples: 6}}) {
			t.Errorf("%s@1: %+v, %v", name, p.Made, err)
		}

		_, rows, err := s.client.Rows(s.ctx, name, 1, 0)
		noError(t, err)
		for row, err := range rows {
			if err != nil || !row.Erased && row.MadeBy != want {
				t.Errorf("%s@1, %s: %+v, %v", name, row.Key, row.MadeBy, err)
			}
		}
	}
}

// The CLI reads its own writes, and SQL compares ordinal levels in the order of the space.
func TestOrdinalLevelsInSQL(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 10, rounds: 1")
	s.push(1, "example,light,correct", "a,low,true\nb,dusk,true\nc,overcast,false\nd,day,true\ne,glare,true\nf,,true", "--eval-set field", 0)
	for where, want := range map[string]string{
		"light < 'day'": "abc", "'dusk' >= o.light": "ab", "light BETWEEN 'dusk' AND 'day'": "bcd", "light NOT BETWEEN 'low' AND 'day'": "e",
		`"light" > 'day'`: "e", "example < 'c'": "ab", "light::VARCHAR < 'dusk'": "d",
	} {
		code, out := s.hone("sql", "SELECT '<' || string_agg(example, '' ORDER BY example) || '>' AS found FROM shapes.outcomes o WHERE "+where)
		if code != 0 || !strings.Contains(out, "<"+want+">") {
			t.Errorf("%s: exit code %d, want %s:\n%s", where, code, want, out)
		}
	}
}

// cocoObjects lists the objects of a COCO file by class name and box, with keypoints, and the ids of its classes.
func cocoObjects(t *testing.T, path string) (objects []string, ids map[string]int) {
	t.Helper()
	var file struct {
		Annotations []struct {
			Category        int `json:"category_id"`
			BBox, Keypoints []float64
		}
		Categories []struct {
			ID   int
			Name string
		}
	}

	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	if err != nil {
		t.Fatal(err)
	}

	names, ids := map[int]string{}, map[string]int{}
	for _, c := range file.Categories {
		names[c.ID], ids[c.Name] = c.Name, c.ID
	}

	for _, a := range file.Annotations {
		numbers := slices.Concat(a.BBox, a.Keypoints)
		for i := range numbers {
			numbers[i] = math.Round(numbers[i]*100)/100 + 0
		}
		objects = append(objects, fmt.Sprint(names[a.Category], numbers))
	}

	slices.Sort(objects)
	return objects, ids
}

// Random COCO labels survive import, export as YOLO, import and export as COCO, and a class keeps its
// number in every dataset of the space.
func TestLabelsRoundTrip(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, "", "samples: 10, rounds: 1")
	numbers := map[string]int{}
	for seed := range uint64(4) {
		rng, dir, keypoints := rand.New(rand.NewPCG(seed, 30)), t.TempDir(), seed%2 == 1
		type object = map[string]any
		var images, annotations, categories []object
		for i, at := range rng.Perm(5)[:3] {
			category := object{"id": 90 - 7*i, "name": []string{"cone", "traffic light", "no", "Käfer", "7"}[at]}
			if keypoints {
				category["name"], category["keypoints"] = fmt.Sprint("posed ", category["name"]), []string{"tip", "base"}
			}
			categories = append(categories, category)
		}

		for i := range 6 {
			w, h, name := 20+rng.IntN(200), 20+rng.IntN(200), fmt.Sprintf("%d.png", i)
			var encoded bytes.Buffer
			if err := png.Encode(&encoded, image.NewGray(image.Rect(0, 0, w, h))); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, name), encoded.Bytes(), 0o600); err != nil {
				t.Fatal(err)
			}

			images = append(images, object{"id": i, "file_name": `export\` + name, "width": w, "height": h})
			for range i % 4 {
				x, y := rng.IntN(w-10), rng.IntN(h-10)
				a := object{"id": len(annotations), "image_id": fmt.Sprint(i), "category_id": categories[rng.IntN(3)]["id"], "bbox": []int{x, y, 1 + rng.IntN(10), 1 + rng.IntN(10)}}
				if keypoints {
					a["keypoints"] = []int{x + 1, y + 1, 1 + rng.IntN(2), 0, 0, 0}
				}
				annotations = append(annotations, a)
			}
		}

		text, _ := json.Marshal(object{"images": images, "annotations": annotations, "categories": categories})
		if err := os.WriteFile(filepath.Join(dir, "_annotations.coco.json"), text, 0o600); err != nil {
			t.Fatal(err)
		}

		want, _ := cocoObjects(t, filepath.Join(dir, "_annotations.coco.json"))
		for step, format := range []string{"coco", "yolo", "yolo", "coco"} {
			name, to := fmt.Sprintf("set-%d-%d", seed, step), filepath.Join(t.TempDir(), format)
			s.expect(fmt.Sprintf("import %s --space shapes --name %s", dir, name), 0)
			s.expect(fmt.Sprintf("dataset export %s --format %s --to %s", name, format, to), 0)
			if dir = to; format != "coco" {
				continue
			}

			got, ids := cocoObjects(t, filepath.Join(to, "annotations.json"))
			if !slices.Equal(got, want) {
				t.Fatalf("seed %d, step %d:\n%q, want\n%q", seed, step, got, want)
			}

			for class, id := range ids {
				if before, ok := numbers[class]; ok && before != id {
					t.Errorf("class %s was %d, and is %d in %s", class, before, id, name)
				}
				numbers[class] = id
			}
		}
	}
}

// A policy file is checked, and compared with the stored version, before it is put.
func TestPolicyFile(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, "", "samples: 10, rounds: 1")
	file := saved(t, "p.yaml", "name: p\npins:\n  - {slice: {light: low}, share: 0.1, reason: night}\n")
	if code, stdout, stderr := hone(t, "", "policy", "check", file); code != 0 || !strings.Contains(stdout, "night") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	if code, _, stderr := hone(t, "", "policy", "check", saved(t, "p.yaml", "name: p\npinns: []\n")); code == 0 || !strings.Contains(stderr, "pins") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	s.expect("policy diff "+file, 0, "pins", "night")
	s.expect("policy show p@2", cmdutil.ExitNotFound)
}
