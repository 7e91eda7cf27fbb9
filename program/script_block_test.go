package program

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// blockUnit has the samples 40 to 45 in blocks of four, with the 31-bit seeds 1000 to 1005.
func blockUnit() Unit {
	u := someUnit(40, 6)
	u.Block = 4
	for i := range u.Samples {
		u.Samples[i].Seed = (1000 + uint64(i)) << 33
	}
	return u
}

func TestACallMakesABlockAndItsSeedChoosesAmongASurplus(t *testing.T) {
	g := openScript(t, `mkdir {dir}/masks; for i in 0 1 2 3 10; do printf {seed}:{count}:$i > {dir}/s_$i.png; : > {dir}/masks/s_$i.png; done`)

	got, err := makeUnit(t.Context(), g, blockUnit())

	var want []string
	for _, content := range []string{"1000:4:10", "1000:4:3", "1000:4:2", "1000:4:0", "1004:2:10", "1004:2:2"} {
		want = append(want, "image.png="+content+";masks.png=;")
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}

func TestATableThatCannotBeReadStaysAFileOfItsSample(t *testing.T) {
	g := openScript(t, `for i in $(seq {count}); do : > {dir}/$i.png; printf label,x,y,w,h > {dir}/$i.csv; done`)

	got, err := makeUnit(t.Context(), g, blockUnit())

	if err != nil || got[0] != "file.csv=label,x,y,w,h;image.png=;" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestOnlyTheSamplesThatACallOmitsFail(t *testing.T) {
	g := openScript(t, `: {count}; : > {dir}/0.wav; : > {dir}/1.wav; : > {dir}/2.wav`)
	u := blockUnit()
	var failed []uint64
	u.Failed = func(index uint64, _ error) error {
		failed = append(failed, index)
		return nil
	}

	_, err := makeUnit(t.Context(), g, u)

	if err != nil || !slices.Equal(failed, []uint64{43}) {
		t.Errorf("the samples %v fail, and the unit with %v", failed, err)
	}
}

func TestAFirstBlockThatCannotBeReadStopsFurtherCalls(t *testing.T) {
	t.Chdir(t.TempDir())
	g := openScript(t, `: {count}; test ! -e called || sleep 600; : > called; : > {dir}/1_a.png; : > {dir}/1_b.png`)

	_, err := makeUnit(t.Context(), g, blockUnit())

	if err == nil || !strings.Contains(err.Error(), "add {image=*_a.png}") {
		t.Errorf("got %v", err)
	}
}

func TestEditsReachTheCallAndTheVersion(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(name, content string) {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("hone.yaml", `edit: {c.json: {n: "{count}"}}`)
	write("c.json", `{"n": 0}`)
	const command = `for i in 0 1 2 3; do cat c*n > {dir}/$i.txt; done {edit=hone.yaml}`
	g := openScript(t, command)

	got, err := makeUnit(t.Context(), g, blockUnit())

	if err != nil || got[0] != `file.txt={"n": 4};` || got[5] != `file.txt={"n": 2};` {
		t.Errorf("got %q, %v", got, err)
	}
	write("c.json", `{"n": 0, "m": 1}`)
	if openScript(t, command).Describe().Version == g.Describe().Version {
		t.Error("the version ignores the edited file")
	}
}

func TestABlockThatOnlyKeepsPrintingStillTimesOut(t *testing.T) {
	g, err := OpenGenerator(t.Context(), Options{
		Name:        "script",
		Command:     `: {dir} {count}; while sleep 0.01; do echo waiting; done`,
		Dir:         t.TempDir(),
		UnitTimeout: 100 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()

	_, err = makeUnit(t.Context(), g, blockUnit())

	if err == nil || !strings.Contains(err.Error(), "unit_timeout") {
		t.Errorf("got %v", err)
	}
}
