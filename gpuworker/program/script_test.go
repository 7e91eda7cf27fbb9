package program

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/loop"
	"hone/tests/long"
)

func openScript(t *testing.T, command string) *Generator {
	t.Helper()
	g, err := OpenGenerator(t.Context(), Options{Name: "script", Command: command, Dir: filepath.Join(t.TempDir(), "a folder's name")})
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	return g
}

// scriptUnit has two samples, whose 31-bit seeds are 1000 and 1001. A level of the second has shell syntax.
func scriptUnit() Unit {
	u := someUnit(40, 2)
	u.Space.Factors[0].Levels[1].Name = `it's "$HOME", *`
	for i := range u.Samples {
		u.Samples[i].Seed = (1000+uint64(i))<<33 | 0xffff
	}
	return u
}

func TestScriptMakesSamplesOfItsFiles(t *testing.T) {
	const perRow = `tail -n +2 {scenarios} | { row=0; while read -r line; do %s; row=$((row+1)); done; }`
	for name, c := range map[string]struct {
		command string
		want    []string
	}{
		"values are text, and an absent factor is empty": {
			`printf '%s|' {seed} {light} {distance} {glove_colour} {visible} > {dir}/a.txt`,
			[]string{"a.txt=1000|low|7.5|blue|no|;", `a.txt=1001|it's "$HOME", *|2.5||yes|;`},
		},
		"names are valid and the same in all samples": {
			`cd {dir}; mkdir Extra; : > Shot_00{seed}.PNG; : > mask.png; : > {seed}.json; : > 'Extra/My Notes.txt'; : > .DS_Store`,
			slices.Repeat([]string{"extra_my_notes.txt=;file.json=;image.png=;mask.png=;"}, 2),
		},
		"a JSON file names a file as the sample has it": {
			`cd {dir}; scan=lidar_$(date +%Y%m%d_%H%M%S).bin; : > $scan; printf '["%s"]' $scan > meta.json`,
			slices.Repeat([]string{`lidar.bin=;meta.json=["lidar.bin"];`}, 2),
		},
		"two images keep their names": {
			`: > {dir}/left.png; : > {dir}/right.png`,
			slices.Repeat([]string{"left.png=;right.png=;"}, 2),
		},
		"the colour image is one of several passes": {
			`cd {dir}; mkdir rgb; printf c > rgb/0001.jpg; : > Normal0001.png`,
			slices.Repeat([]string{"image.jpg=c;normal0001.png=;rgb_0001.jpg=c;"}, 2),
		},
		"a mapped image has only the standard name": {
			`cd {dir}; : > rgb.png; : > normal.png {image=rgb.png}`,
			slices.Repeat([]string{"image.png=;normal.png=;"}, 2),
		},
		"the command maps files to standard names": {
			`cd {dir}; printf l > left_{seed}.png; : > rgb.png; printf m > Ids.png {image=left_*} {mask=Ids.png}`,
			slices.Repeat([]string{"image.png=l;mask.png=m;rgb.png=;"}, 2),
		},
		"flags are optional": {
			`echo {visible?--lit} {glove_colour?--colour {glove_colour}} > {dir}/a.txt`,
			[]string{"a.txt=--colour blue\n;", "a.txt=--lit\n;"},
		},
		"output and input are not the protocol's": {
			`echo '{"type":"failed"}'; cat > {dir}/a.txt; exit 0`,
			[]string{"a.txt=;", "a.txt=;"},
		},
		"a unit's files are named after their rows": {
			fmt.Sprintf(perRow, `printf $row > {dir}/frame_000$row.jpg; printf v$row > {dir}/$row.mp4; : > {dir}/log.txt`),
			[]string{"file.mp4=v0;image.jpg=0;", "file.mp4=v1;image.jpg=1;"},
		},
		"a unit's files are named after their seeds": {
			fmt.Sprintf(perRow, `first={seed}; printf $row > {dir}/img$((first+row)).png`),
			[]string{"image.png=0;", "image.png=1;"},
		},
		"a unit's files are in the rows' folders": {
			fmt.Sprintf(perRow, `printf %s "${line#*/out/$row,}" > "${line%%,*}/row.csv"`),
			[]string{"row.csv=7.5,yes,blue,low,1000,no;", `row.csv=2.5,no,,"it's ""$HOME"", *",1001,yes;`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := makeUnit(t.Context(), openScript(t, c.command), scriptUnit())
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %q, %v\nwant %q", got, err, c.want)
			}
		})
	}
}

func TestScriptReadsScenariosAsJSON(t *testing.T) {
	g := openScript(t, `cp {scenarios.json} {dir}/0.json; : > {dir}/1.json`)
	got, err := makeUnit(t.Context(), g, scriptUnit())
	if err != nil || !strings.Contains(got[0], `"distance":2.5,"glove":"no","glove_colour":null,"light":"it's \"$HOME\", *","seed":1001`) {
		t.Errorf("%q, %v", got, err)
	}
	if g.Need().Batch != scriptBatch {
		t.Errorf("%+v", g.Need())
	}
}

func TestScriptFailuresNameTheirCause(t *testing.T) {
	long.Medium(t)
	for command, want := range map[string]string{
		`render {dir} {ligth}`:                                            "unknown placeholder {ligth}",
		`true {scenarios} {light}`:                                        "unknown placeholder {light}",
		`true {dir}`:                                                      "left no file",
		`: > {dir}/a.txt; echo no lamp >&2; exit 3`:                       `status 3: "no lamp"`,
		`false | tee {dir}/a.txt`:                                         "status 1",
		`: > {dir}/a.png {image=b*}`:                                      "0 files match {image=b*}, among a.png",
		`echo "bad count: '{distance}'"; test -f {dir}`:                   "if distance must be a whole number, give that factor kind: integer",
		`echo unexpected {visible}; test -f {dir}`:                        "write {visible?--visible}",
		`false; : > {dir}/a.txt`:                                          "status 1",
		`: > {dir}/A.txt; : > {dir}/a.txt`:                                "both be named a.txt",
		`echo no scene; test -d {scenarios}`:                              `status 1: "no scene"`,
		`: {scenarios}; : > {dir}/1.png; : > {dir}/2.png`:                 `"2.png" is of no row`,
		`: {scenarios}; : > {dir}/cam0_1.png`:                             `"cam0_1.png" is of no row`,
		`: {scenarios}; mkdir {dir}/2; : > {dir}/1/a.png > {dir}/2/a.png`: `"2/a.png" is of no row`,
	} {
		g := openScript(t, command)
		for range 2 { // a failure leaves the process usable
			if _, err := makeUnit(t.Context(), g, scriptUnit()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", command, err)
			}
		}
	}
}

func TestScriptThatFailsOneSampleMakesTheOthers(t *testing.T) {
	var failed []uint64
	u := scriptUnit()
	u.Failed = func(index uint64, _ error) error {
		failed = append(failed, index)
		return nil
	}
	got, err := makeUnit(t.Context(), openScript(t, `test {light} != low; printf ok > {dir}/a.txt`), u)
	if err != nil || !slices.Equal(got, []string{"", "a.txt=ok;"}) || !slices.Equal(failed, []uint64{40}) {
		t.Errorf("%q, %v, failed: %v", got, err, failed)
	}
}

func TestFactorMayNotHideAPlaceholder(t *testing.T) {
	withFactor := scriptUnit()
	withFactor.Space.Factors[2].Name = "dir"
	withLabel := scriptUnit()
	withLabel.Space.Derived[0].Name = "seed"

	for _, u := range []Unit{withFactor, withLabel} {
		_, err := makeUnit(t.Context(), openScript(t, `: > {dir}/a.txt`), u)
		if err == nil || !strings.Contains(err.Error(), "rename it") {
			t.Error(err)
		}
	}
}

func TestScriptVersionFollowsItsCommandAndFile(t *testing.T) {
	t.Chdir(t.TempDir())
	versionOf := func(command, source string) loop.Generator {
		if err := os.WriteFile("render.sh", []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
		return openScript(t, command).Describe()
	}

	first := versionOf("sh render.sh {dir}", "a")
	if got := versionOf("exec 2>>log; sh render.sh {dir}", "a"); got != first {
		t.Errorf("a log changes the version from %v to %v", first, got)
	}
	if versionOf("sh render.sh {dir}", "b") == first || versionOf("sh render.sh {dir} --large", "a") == first {
		t.Error("an edit keeps the version")
	}
}

func TestProgramWithBracesStillSpeaksTheProtocol(t *testing.T) {
	p := newProgram(t, "right")
	p.options.Command += ` --pattern '{seed}.png' --config '{"a":1}' "${dir}" --code 'f"{dir}/a"'`
	g, err := OpenGenerator(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	isRight(t, g, 0)
}

func TestEachSampleRestartsTheTimeoutOfItsUnit(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := openScript(t, "sleep 0.1; echo {seed} > {dir}/a.txt")
	g.pool.o.UnitTimeout = 2500 * time.Millisecond

	err := g.Make(t.Context(), someUnit(0, 30), func(uint64, []loop.Member) error { return nil })

	if err != nil {
		t.Error(err)
	}
}
