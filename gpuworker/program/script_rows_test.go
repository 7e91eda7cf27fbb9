package program

import (
	"fmt"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// rowsUnit is one block of three samples, with the seeds 1000 to 1002 and the lights low, day and low.
func rowsUnit() Unit {
	u := blockUnit()
	u.Samples = u.Samples[:3]
	u.Failed = func(uint64, error) error { return nil }
	return u
}

func TestEachRowOfATableIsASample(t *testing.T) {
	const block = `: {count}; cd {dir}; `
	const unit = `: {scenarios}; cd {dir}; `
	const three = `printf 'n\na\nb\nc\n'`
	const all = `[{n:a} {n:b} {n:c}]`
	for name, c := range map[string]struct{ command, want string }{
		"a block":               {block + three + ` >rows.csv; echo 1 >stats.json; : >run7.log`, all},
		"a list in JSON":        {block + `echo '[{"n":"a"}]' >rows.json; echo 1 >stats.json`, `[{n:a}  ]`},
		"no rows":               {block + `: >rows.jsonl`, `[  ]`},
		"several tables":        {block + three + ` | tee raw.csv >kept.csv`, `add {rows=kept.csv}`},
		"a numbered table":      {block + three + ` >rows_0.csv`, `add {rows=rows_*.csv}`},
		"named shards":          {block + `printf 'n\na\nb' >9.csv; printf 'n\nc' >10.csv {rows=*.csv}`, all},
		"a malformed table":     {block + `echo no >rows.jsonl`, `rows.jsonl: row 1`},
		"one of several series": {block + `seq 9 >series_0.csv`, `[file.csv=`},
		"a list of other files": {block + three + ` >index.csv; touch 0.md 1.md 2.md`, `[file.md=`},
		"by seed":               {unit + `printf 'seed\n1002\n1000.0\n' >rows.csv`, `[{seed:1000.0}  {seed:1002}]`},
		"by order":              {unit + three + ` >rows.csv`, all},
		"with the call's seed":  {unit + `(echo n,seed; printf '%s,1000\n' a b c) >rows.csv`, `{n:c,seed:1000}]`},
		"too few for an order":  {unit + `printf 'n\na\nb' >rows.csv`, seedRemedy},
		"in another order":      {unit + `printf 'light\nlow\nlow\nday' >rows.csv`, `row 2 has the light low`},
		"without Hone's paths":  {`cut -d, -f1,3 {scenarios} >{dir}/rows.csv`, `[{glove:yes} `},
	} {
		t.Run(name, func(t *testing.T) {
			samples, err := makeUnit(t.Context(), openScript(t, c.command), rowsUnit())

			got := strings.NewReplacer("table_row.json=", "", `"`, "", ";", "").Replace(fmt.Sprint(samples, err))
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestAScriptGetsTheAttributesOfItsAssets(t *testing.T) {
	u := rowsUnit()
	u.Space.Factors[0].Assets = &space.AssetQuery{}
	for i, attributes := range []map[string]string{nil, {"answer": "it's $5"}, nil} {
		u.Samples[i].Assets = map[string]loop.LocalAsset{"light": {Path: t.TempDir(), Attributes: attributes}}
	}

	for _, command := range []string{
		`printf %s {light.answer} >{dir}/a.txt`,
		`sed 's/.*,/n,/' {scenarios} >{dir}/rows.csv`, // the last column
	} {
		got, err := makeUnit(t.Context(), openScript(t, command), u)
		if err != nil || strings.Contains(got[0], "$5") || !strings.Contains(got[1], "it's $5") {
			t.Errorf("%s: got %q, %v", command, got, err)
		}
	}
}
