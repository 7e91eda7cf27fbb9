package spec

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/decide"
	loopevidence "hone/loop/evidence"
	loopspace "hone/loop/space"
)

// catalogue answers every query with n assets. levels gives their levels of the matched factors.
func catalogue(n int, levels ...func(i int) string) func(string) ([]byte, error) {
	return func(string) ([]byte, error) {
		var rows bytes.Buffer
		for i := range n {
			row := assetRow{Asset: loop.Asset{Name: fmt.Sprint("é: a", i), Digest: sha256.Sum256(fmt.Append(nil, i)), Bytes: 1, Kind: "model", File: "a.glb", Files: 1}, Levels: []*string{}}
			for _, level := range levels {
				row.Levels = append(row.Levels, new(level(i)))
			}
			if err := json.NewEncoder(&rows).Encode(row); err != nil {
				return nil, err
			}
		}
		return rows.Bytes(), nil
	}
}

func inTurn(levels ...string) func(int) string {
	return func(i int) string { return levels[i%len(levels)] }
}

func TestFewAssetsBecomeLevels(t *testing.T) {
	for _, doc := range []string{
		"name: s # kept\nfactors:\n  - name: item\n    assets: kind = 'model'\n    sticky: 4\n",
		"name: s\r\nfactors:\r\n- assets:\r\n    where: kind = 'model'\r\n  name: item\r\n",
		`{description: größer, name: s, factors: [{name: item, assets: "true"}]}`,
		`{"description":"größer","name":"s","factors":[{"name":"item","assets":{"where":"true"}}]}`,
	} {
		frozen, err := FreezeAssets([]byte(doc), "", catalogue(2))
		if err != nil {
			t.Fatal(err)
		}

		parsed, err := ParseSpace(frozen.Document)
		isSameSpace := err == nil && reflect.DeepEqual(&parsed, frozen.Space.Unfrozen())
		if !isSameSpace || !slices.Equal(loopspace.LevelNames(&parsed.Factors[0]), []string{"é: a0", "é: a1"}) {
			t.Errorf("%v: the document is\n%s", err, frozen.Document)
		}
		many, err := FreezeAssets([]byte(doc), "", catalogue(MaxAssetLevels+1))
		if err != nil || string(many.Document) != doc || many.Space.Factors[0].Level(loopspace.AnyAsset) != 0 {
			t.Errorf("with many assets: %v", err)
		}
	}
}

const matching = `name: s
factors:
  - {name: material, levels: {glass: 0.2, metal: 0.8, wood: 0}}
  - {name: item, assets: {where: "true", match: [material]}%s}
%s`

// C37: every scenario has an asset with its levels; the assets of a cell are equally likely, and take turns over attempts.
func TestDrawnAssetsAgreeWithTheirScenarioC37(t *testing.T) {
	frozen, err := FreezeAssets(fmt.Appendf(nil, matching, "", ""), "", catalogue(40, inTurn("glass", "metal", "wood", "stone")))
	if err != nil || frozen.Space.Validate() != nil || !strings.Contains(frozen.Note, "30 assets; 10 more") {
		t.Fatal(err, frozen)
	}

	s, lines, counts := &frozen.Space, slices.Collect(bytes.Lines(frozen.List)), map[int]int{}
	scenarios, err := s.Draw(nil, 10_000, 1)
	if err != nil {
		t.Fatal(err)
	}

	number := func(x loop.Scenario, attempt int) (i int) {
		var a loop.ListedAsset
		if err := json.Unmarshal(lines[s.AssetSlots(x, attempt)[0].Slot], &a); err != nil {
			t.Fatal(err)
		}
		_, _ = fmt.Sscanf(a.Name, "é: a%d", &i)
		return i
	}

	for _, x := range scenarios {
		first, second := number(x, 0), number(x, 1)
		if counts[first]++; first%4 != int(x.Codes[0]) || second%4 != first%4 || second == first {
			t.Fatalf("material=%s draws the assets %d and %d", s.Text(0, x.Codes[0]), first, second)
		}
	}

	for i := range 40 {
		if want := []int{200, 800, 0, 0}[i%4]; counts[i] < want*3/4 || counts[i] > want*5/4 {
			t.Errorf("asset %d is drawn %d times, want about %d", i, counts[i], want)
		}
	}
}

func TestScenariosWithoutAssetsAreRejected(t *testing.T) {
	for _, x := range []struct {
		assets                    int
		levels, constraints, want string
	}{
		{0, "", "", "no asset matches"},
		{2, "", "", "has material=wood"}, // its target is 0, but the policy's floor draws it
		{2, "", "constraints: [{forbid: {material: wood}}]", ""},
		{9, `, levels: ["é: a0", other]`, "", "has material=metal"},
		{9, `, levels: ["é: a0", other]`, `constraints: [{when: {item: "é: a0"}, require: {material: glass}}]`, ""},
		{9, ", levels: [any, other]", "", "stands alone"},
	} {
		_, err := FreezeAssets(fmt.Appendf(nil, matching, x.levels, x.constraints), "", catalogue(x.assets, inTurn("glass", "metal", "wood")))
		if (err == nil) != (x.want == "") || err != nil && !strings.Contains(err.Error(), x.want) {
			t.Errorf("%+v: %v", x, err)
		}
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkDecideAssets decides a round from 20,000 outcomes over eight factors of six levels, without assets and with
// a ninth factor that draws them. It also reports what the replicated state holds of the space and the round.
func BenchmarkDecideAssets(b *testing.B) {
	digit := func(place int) func(int) string { return func(i int) string { return fmt.Sprint("l", i/place%6) } }
	for _, x := range []struct {
		name, factor string
		run          func(string) ([]byte, error)
	}{
		{"none", "", nil},
		{"100000 matching two factors", `{name: item, assets: {where: "true", match: [f0, f1]}}`, catalogue(100_000, digit(1), digit(6))},
		{"256 as levels", `{name: item, assets: "true"}`, catalogue(MaxAssetLevels)},
	} {
		b.Run(x.name, func(b *testing.B) {
			doc := "{name: s, factors: ["
			for f := range 8 {
				doc += fmt.Sprintf("{name: f%d, levels: [l0, l1, l2, l3, l4, l5]}, ", f)
			}

			frozen, err := FreezeAssets([]byte(doc+x.factor+"]}"), "", x.run)
			if err != nil {
				b.Fatal(err)
			}

			space, policy, evidence, random := &frozen.Space, decide.DefaultPolicy(), &loop.Evidence{}, rand.New(rand.NewPCG(1, 2))
			scenarios, err := space.Draw(nil, 20_000, 1)
			if err != nil {
				b.Fatal(err)
			}

			for _, s := range scenarios {
				line := loopevidence.Line{Codes: s.Codes, Source: loopspace.SourceTarget, Origin: loopevidence.Synthetic, Rows: 1}
				if random.Float64() < 0.05 || s.Codes[0] == 1 && s.Codes[5] == 2 && random.Float64() < 0.6 {
					line.Failures = 1
				}
				evidence.Append(line)
			}

			evidence.Sort()
			policy.Name = "p"
			var round loop.Round
			began := cpuTime()

			for b.Loop() {
				if round, err = decide.Decide(space, &policy, nil, evidence, loopspace.Budget{Campaign: "c", Number: 1, Train: 100_000}, 1); err != nil || len(round.Components) < 2 {
					b.Fatal(err, round.Components)
				}
			}
			b.ReportMetric((cpuTime()-began).Seconds()*1000/float64(b.N), "CPU-ms/op")
			stored, _ := json.Marshal(space)
			b.ReportMetric(float64(len(stored)), "B/space")
			b.ReportMetric(float64(len(round.Canonical())), "B/round")
		})
	}
}
