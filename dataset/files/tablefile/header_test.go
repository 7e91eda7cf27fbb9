package tablefile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDataRowsAreNeverTakenForAHeader(t *testing.T) {
	r := newReader(t)
	for name, lines := range map[string][]string{
		"equal neighbours above different ones, and then a digit": {
			"example,label,prediction", "a,A,A", "b,O,Q", "c,B,B", "d,7,7", "e,K,K",
		},
		"missing scores in the first rows": {
			"light,before,after", "day,NA,NA", "low,NA,n/a", "day,1,2", "low,3,4",
		},
		"a repeated column name above a row of text": {
			"example,rater,rater", "a,cat,dog", "b,cat,cat", "c,7,7", "d,dog,dog",
		},
		"letters above digits, which are not units": append(
			[]string{"label,prediction", "A,A", "B,B"}, strings.Fields(strings.Repeat("1,2 ", 30))...),
		"missing numbers, which are not units": {
			"width,height", "NA,NA", "1,2", "3,4",
		},
	} {
		table, err := r.read("a.csv", strings.Join(lines, "\n"), ReadOptions{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}

		rows := r.rows(table, nil)
		if got, want := strings.Count(rows, "\n")+1, len(lines)-1; got != want {
			t.Errorf("%s: %d rows, want %d:\n%s", name, got, want, rows)
		}
	}
}

func TestAHeaderOfSeveralLinesNamesTheColumns(t *testing.T) {
	const rows = "day,1,2,3,4\nlow,5,6,7,8\n"
	r := newReader(t)
	for _, c := range []struct{ name, text, wantFirstRow string }{
		{
			"two levels",
			"light,train,train,test,test\n,acc,loss,acc,loss\n" + rows,
			`{"light":"day","train.acc":1,"train.loss":2,"test.acc":3,"test.loss":4}`,
		},
		{
			"pandas' line for the index, below a title",
			"Results\n,train,train,test,test\n,acc,loss,acc,loss\nlight,,,,\n" + rows,
			`{"light":"day","train.acc":1,"train.loss":2,"test.acc":3,"test.loss":4}`,
		},
		{
			"a stray word in the only column of numbers",
			"scene,scene\nlight,speed\nday,1\nlow,2\nday,timeout\nlow,4\n",
			`{"light":"day","speed":"1"}`,
		},
		{
			"a first row without scores",
			"light,train,train,test,test\n,acc,loss,acc,loss\ndusk,NA,NA,NA,NA\n" + rows,
			`{"light":"dusk","train.acc":null,"train.loss":null,"test.acc":null,"test.loss":null}`,
		},
	} {
		table, err := r.read("a.csv", c.text, ReadOptions{})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}

		if got, _, _ := strings.Cut(r.rows(table, nil), "\n"); got != c.wantFirstRow {
			t.Errorf("%s: the first row is %s, want %s", c.name, got, c.wantFirstRow)
		}
	}
}

func TestALineOfUnitsAboveDatesIsSkipped(t *testing.T) {
	for line, wantRows := range map[string]int64{
		"UTC,,m":               2,
		"yyyy-mm-dd hh:mm,-,-": 2,
		",[class],":            2,
		",low,":                3,
	} {
		path := filepath.Join(t.TempDir(), "a.csv")
		text := "observed_at,light,wide\n" + line + "\n2026-01-02 08:00,day,1\n2026-01-03 08:00,low,2\n"
		os.WriteFile(path, []byte(text), 0o644)

		f, err := OpenTableFile(t.Context(), path, ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if f.Rows != wantRows {
			t.Errorf("%s: got %d rows, want %d", line, f.Rows, wantRows)
		}
		f.Close()
	}
}
