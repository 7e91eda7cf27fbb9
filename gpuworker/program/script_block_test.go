package program

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hone/dataset/media/callfiles"
	"hone/gpuworker/program/child"
	"hone/internal/lists"
	"hone/loop"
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

func TestASampleGetsItsRowsOfATable(t *testing.T) {
	g := openScript(t, `: {count}; cd {dir}; echo file,yaw > a.csv
		for i in 0 1 2 3 4; do printf $i > $i.png; echo $i.png,1.5 >> a.csv; done`)

	got, err := makeUnit(t.Context(), g, blockUnit())
	if err != nil || !strings.Contains(got[0], `rows.json=[{"yaw":1.5}]`) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestSamplesCarryTheOtherFilesOfTheirCallOnRequest(t *testing.T) {
	const block = `: {count}; cd {dir}; for i in 0 1 2 3; do printf $i > $i.png; `
	for name, c := range map[string]struct{ command, member, file string }{
		"a log":               {block + `done; echo ok > run.log`, callfiles.Member, "run.log"},
		"unread labels":       {block + `done; echo 1,2 > labels.csv`, callfiles.LabelsMember, "labels.csv"},
		"a further column":    {block + `echo $i.png,a,b >> t; done; (echo file,class,note; cat t) > a.csv; rm t {class=a.csv}`, callfiles.Member, "a.csv"},
		"a call for a unit":   {`: {scenarios}; cd {dir}; for i in 0 1 2 3 4 5; do : > $i.png; done; : > run.log`, callfiles.Member, "run.log"},
		"a list that is read": {block + `echo $i.png a >> labels.txt; done {text=labels.txt}`, "", ""},
		"no other file":       {block + `done`, "", ""},
	} {
		g := openScript(t, c.command)
		for _, isAsked := range []bool{true, false} {
			err := g.Make(child.WithCallFiles(t.Context(), isAsked), blockUnit(), func(_ uint64, members []loop.Member) error {
				member, isCarried := lists.First(members, callfiles.IsMember)
				isRight := member.Ext == c.member && bytes.Contains(member.Bytes, []byte(c.file))
				if (isAsked && !isRight) || (!isAsked && isCarried) {
					t.Errorf("%s, asked %t: got the member %q", name, isAsked, member.Ext)
				}
				return nil
			})
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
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

func TestEveryLineOfAListIsUsedBeforeOneIsRepeated(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("my words.txt", []byte("\uFEFFa\r\nb\r\n\r\nc\r\nd\r\ne\r\nf\r\ng\r\nh\r\ni\r\nj\r\nk\r\nl"), 0o644)
	g := openScript(t, `for i in $(seq {count}); do read -r word; printf $word > {dir}/$i.wav; done < {lines="my words.txt"}`)

	var got []string
	for _, offset := range []uint64{8, 14} { // the positions 48 to 59
		u := blockUnit()
		u.Offset = offset
		samples, err := makeUnit(t.Context(), g, u)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, samples...)
	}

	isShuffled := !slices.IsSorted(got)
	slices.Sort(got)
	if words := strings.NewReplacer("file.wav=", "", ";", "").Replace(strings.Join(got, "")); words != "abcdefghijkl" || !isShuffled {
		t.Errorf("the samples have %q; shuffled: %t", words, isShuffled)
	}
}

func TestAPlaceholderCanBeTheLabel(t *testing.T) {
	g := openScript(t, `printf %s. x {text={seed}} > {dir}/a.wav`)

	got, err := makeUnit(t.Context(), g, blockUnit())

	if err != nil || got[1] != "a.wav=x.;text.txt=1001;" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestAnErrorNamesTheRemedyInTheCommand(t *testing.T) {
	for command, remedy := range map[string]string{
		`mkdir {dir}`:                         "pass {dir}/out",
		`echo {seed+1} > {dir}/a.txt`:         "$(({seed}+1))",
		`: {dir} {image={seed}.png}`:          "write * in its place",
		`: {dir} {class={nothing}}`:           "unknown placeholder {nothing}",
		`: {dir} {lines=missing.txt}`:         "{lines=missing.txt}: no such file",
		`cd {dir}; touch $(seq -f %g.png 99)`: "COUNT={count}, and give the campaign block: 99",
	} {
		g, err := OpenGenerator(t.Context(), Options{Name: "script", Command: command, Dir: t.TempDir()})
		if err == nil {
			_, err = makeUnit(t.Context(), g, blockUnit())
			g.Close()
		}

		if err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("%s gives %v", command, err)
		}
	}
}

func TestAnInterruptedCallLeavesItsOutputAndTheUsersFilesC42(t *testing.T) {
	outside := t.TempDir()
	t.Chdir(t.TempDir())
	os.WriteFile(outside+"/old.png", []byte("old"), 0o644)
	os.Chtimes(outside+"/old.png", time.Time{}, time.Now().Add(-time.Hour))
	syscall.Mkfifo(outside+"/moved", 0o600)
	t.Setenv("OUTSIDE", outside) // the command computes the path, so no view covers it
	g := openScript(t, "exec 2>>errors.txt; cd $(printenv OUTSIDE); mv old.png {dir}; echo no font; : > moved; sleep 600")
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		os.ReadFile(outside + "/moved")
		interrupt()
	}()

	makeUnit(ctx, g, blockUnit())
	g.Close()

	log, _ := os.ReadFile("errors.txt")
	kept, _ := os.ReadFile("hone-kept/1/old.png")
	if !strings.Contains(string(log), "no font") || string(kept) != "old" {
		t.Errorf("the log has %q, and the kept file %q", log, kept)
	}
}
