package tablefile

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"

	"hone/loop"
	"hone/tests/long"
)

// reader reads small files in one DuckDB, which takes longer to start than to read.
type reader struct {
	*testing.T
	store *fileStore
	dir   string
	n     int
}

func newReader(t *testing.T) *reader {
	t.Helper()
	store, err := newFileStore(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	return &reader{T: t, store: store, dir: t.TempDir()}
}

// read reads a file of such a name and content.
func (r *reader) read(name, content string, how ReadOptions) (*TableFile, error) {
	r.Helper()
	r.n++
	path := filepath.Join(r.dir, fmt.Sprint(r.n), name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		r.Fatal(err)
	}
	if how.Name == "" {
		how.Name = name
	}
	return r.store.read(r.Context(), fmt.Sprintf("t%d", r.n), path, how)
}

// rows are the rows as NDJSON.
func (r *reader) rows(f *TableFile, members []OutputField) string {
	r.Helper()
	if members == nil { // every scalar column, AsValue
		for _, c := range f.Columns {
			if c.Kind != KindOther {
				members = append(members, OutputField{Name: c.Name, Column: c.Name})
			}
		}
	}

	to := filepath.Join(r.dir, fmt.Sprintf("%d.ndjson", r.n))
	if err := f.Write(r.Context(), to, members); err != nil {
		r.Fatalf("%s: %v", f.Name, err)
	}
	text, err := os.ReadFile(to)
	if err != nil {
		r.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

func utf16(t *testing.T, order unicode.Endianness, mark unicode.BOMPolicy, text string) string {
	t.Helper()
	out, err := unicode.UTF16(order, mark).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func packed(t *testing.T, text string) (gz, zst string) {
	t.Helper()
	var a, b bytes.Buffer
	g := gzip.NewWriter(&a)
	z, err := zstd.NewWriter(&b)
	if err != nil {
		t.Fatal(err)
	}

	for _, w := range []interface {
		Write([]byte) (int, error)
		Close() error
	}{g, z} {
		if _, err := w.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return a.String(), b.String()
}

// One table, however people and programs save it, gives the same rows. What is
// passed over without being empty is said.
func TestTableLayouts(t *testing.T) {
	long.Medium(t)
	const clean = "light,wide,correct\nday,1.5,true\nlow,2,false\nday,3.25,true\n"
	const want = `{"light":"day","wide":1.5,"correct":true}
{"light":"low","wide":2.0,"correct":false}
{"light":"day","wide":3.25,"correct":true}`
	lines := strings.SplitAfter(clean, "\n")
	header, rows := lines[0], strings.Join(lines[1:], "")
	each := func(f func(line string) string) string {
		var b strings.Builder
		for _, l := range strings.Split(strings.TrimSpace(clean), "\n") {
			b.WriteString(f(l) + "\n")
		}
		return b.String()
	}

	gz, zst := packed(t, clean)
	r := newReader(t)
	for _, c := range []struct{ name, file, text, note string }{
		{"as programs write it", "a.csv", clean, ""},
		{"without a line end at the end", "a.csv", strings.TrimSpace(clean), ""},
		{"lines of Windows", "a.csv", strings.ReplaceAll(clean, "\n", "\r\n"), ""},
		{"lines of old Macs", "a.csv", strings.ReplaceAll(clean, "\n", "\r"), ""},
		{"mixed line ends", "a.csv", strings.Replace(clean, "\n", "\r\n", 2), ""},
		{"a byte-order mark", "a.csv", "\xef\xbb\xbf" + clean, ""},
		{"UTF-16 of Excel", "a.txt", utf16(t, unicode.LittleEndian, unicode.UseBOM, strings.ReplaceAll(clean, ",", "\t")), ""},
		{"gzip, whatever it is called", "a.csv", gz, ""},
		{"Zstandard", "a.csv.zst", zst, ""},
		{"capitals in the name", "A.CSV", clean, ""},
		{"no name to go by", "stdin", clean, ""},
		{"semicolons", "a.csv", strings.ReplaceAll(clean, ",", ";"), ""},
		{"semicolons and decimal commas", "a.csv", strings.ReplaceAll(strings.ReplaceAll(clean, ",", ";"), ".", ","), ""},
		{"tabs", "a.tsv", strings.ReplaceAll(clean, ",", "\t"), ""},
		{"bars", "a.txt", strings.ReplaceAll(clean, ",", "|"), ""},
		{"the separator named", "a.csv", "sep=;\n" + strings.ReplaceAll(clean, ",", ";"), ""},
		{"quotes everywhere", "a.csv", each(func(l string) string { return `"` + strings.ReplaceAll(l, ",", `","`) + `"` }), ""},
		{"space behind separators", "a.csv", strings.ReplaceAll(clean, ",", ", "), ""},
		{"a separator at the end of lines", "a.csv", each(func(l string) string { return l + "," }), ""},
		{"one at the end of rows alone", "a.csv", header + strings.ReplaceAll(rows, "\n", ",\n"), ""},
		{"blank rows", "a.csv", header + lines[1] + "\n  \n,,\n" + lines[2] + lines[3] + ",,\n,,\n\n", ""},
		{"a title", "a.csv", "Evaluation of May,,\n,,\n" + clean, "1 line above the header (line 3) is skipped"},
		{"remarks of a program", "a.csv", "# Exported: today\n# By: Ann\n" + clean, "2 lines above"},
		{"names of groups of columns", "a.csv", "Conditions,,\n" + clean, "1 line above"},
		{"a fence of Markdown", "a.csv", "```csv\n" + clean + "```\n", "1 line above"},
		{"a row of units", "a.csv", header + ",[m],\n" + rows, "Line 2 has the units"},
		{"a total", "a.csv", clean + "Total,6.75,\n", "Line 5 (Total, 6.75) is a footer"},
		{"the header again, where files were joined", "a.csv", header + lines[1] + header + lines[2] + lines[3], "repeats the header"},
		{"the index of pandas", "a.csv", "," + header + "0," + lines[1] + "1," + lines[2] + "2," + lines[3], ""},
		{"the row names of R", "a.csv", header + "a," + lines[1] + "b," + lines[2] + "c," + lines[3], ""},
		{"words for the truth", "a.csv", strings.NewReplacer("true", "TRUE", "false", "F").Replace(clean), ""},
		{"NDJSON", "a.ndjson", want, ""},
		{"JSON", "a.json", "[" + strings.ReplaceAll(want, "\n", ",\n") + "]", ""},
		{"pandas by columns", "a.json", `{"light":{"0":"day","1":"low","2":"day"},"wide":{"0":1.5,"1":2,"2":3.25},"correct":{"0":true,"1":false,"2":true}}`, ""},
		{"pandas by rows", "a.json", `{"0":{"light":"day","wide":1.5,"correct":true},"1":{"light":"low","wide":2,"correct":false},"2":{"light":"day","wide":3.25,"correct":true}}`, ""},
		{"pandas and MLflow, split", "a.json", `{"columns":["light","wide","correct"],"index":[0,1,2],"data":[["day",1.5,true],["low",2,false],["day",3.25,true]]}`, ""},
		{"lists by column", "a.json", `{"light":["day","low","day"],"wide":[1.5,2,3.25],"correct":[true,false,true]}`, ""},
		{"rows under a name", "a.json", `{"made":"today","rows":[` + strings.ReplaceAll(want, "\n", ",") + `]}`, ""},
		{"a scenario within", "a.ndjson", `{"scenario":{"light":"day","wide":1.5},"correct":true}` + "\n" + `{"scenario":{"light":"low","wide":2},"correct":false}` + "\n" + `{"scenario":{"light":"day","wide":3.25},"correct":true}`, ""},
	} {
		f, err := r.read(c.file, c.text, ReadOptions{})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		if got := r.rows(f, nil); got != want {
			t.Errorf("%s: got\n%s", c.name, got)
		}
		if notes := strings.Join(f.Notes(), "\n"); !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: says %q, want %q", c.name, notes, c.note)
		}
	}
}

// A column's kind is inferred from its values in any common notation, with a note if they are ambiguous.
func TestColumnKinds(t *testing.T) {
	long.Medium(t)
	r := newReader(t)
	for _, c := range []struct {
		name, values string // divided by bars
		told         string // NAME=KIND without the name
		kind         Kind
		want         string // in JSON, divided by bars
		note         string
	}{
		{"whole numbers", "1|-2|30", "", KindNumber, `1|-2|30`, ""},
		{"whole numbers with a point, as pandas writes them beside missing ones", "1.0||30.0", "", KindNumber, `1|null|30`, ""},
		{"exponents and signs", "+1e3|2.5E-1|.5", "", KindNumber, `1000.0|0.25|0.5`, ""},
		{"numbers that a float does not hold", "9007199254740993|1|2", "", KindNumber, `9007199254740993|1|2`, ""},
		{"missing ones", "1.5|NA|n/a|NaN|NULL|None|-|?|#N/A|\\N", "", KindNumber, `1.5|null|null|null|null|null|null|null|null|null`, ""},
		{"words that are missing numbers", "1.5|unknown|2|3|inf", "", KindNumber, `1.5|null|2.0|3.0|null`, `2 values such as "inf" are treated as missing`},
		{"missing words", "day|NA|None|day", "", KindText, `"day"|null|null|"day"`, `"NA" (1 row) is treated as a missing value; --keep NA`},
		{"a level none", "none|some|most", "", KindText, `"none"|"some"|"most"`, ""},
		{"decimal commas", "2,4|-1,25|3", "", KindNumber, `2.4|-1.25|3.0`, ""},
		{"thousands", "1,234,567|25,000.5|7", "", KindNumber, `1234567.0|25000.5|7.0`, ""},
		{"thousands, or decimals", "7,000|24,000|400", "", KindNumber, `7000.0|24000.0|400.0`, `"24,000" is read as 24000; if that is wrong, use --column x=number:comma`},
		{"decimals, as was said", "7,000|24,000|400", "number:comma", KindNumber, `7.0|24.0|400.0`, ""},
		{"thousands in German", "1.234,5|10.000,25|7,5", "", KindNumber, `1234.5|10000.25|7.5`, ""},
		{"thousands in French and Swiss", "1 234,5|10 000,25|7,5", "", KindNumber, `1234.5|10000.25|7.5`, ""},
		{"percent", "12%|7.5%|100%", "", KindNumber, `12.0|7.5|100.0`, "its unit is left out"},
		{"a unit", "3 km|4.5 km|10 km", "", KindNumber, `3.0|4.5|10.0`, `"10 km" is the number 10`},
		{"money", "€3|€4.50", "", KindNumber, `3.0|4.5`, "its unit"},
		{"what may be a unit", "480p|720p|1080p", "", KindText, `"480p"|"720p"|"1080p"`, "--column x=number reads the numbers"},
		{"names that end in numbers", "cam1|cam2|cam10", "", KindText, `"cam1"|"cam2"|"cam10"`, ""},
		{"minus signs of people", "−5|3.5|−1", "", KindNumber, `-5.0|3.5|-1.0`, ""},
		{"minus signs of accountants", "(5)|3.5|1-", "", KindNumber, `-5.0|3.5|-1.0`, ""},
		{"wide digits", "１２|3.5|4", "", KindNumber, `12.0|3.5|4.0`, ""},
		{"leading zeros", "007|012|100", "", KindText, `"007"|"012"|"100"`, "its numbers begin with zeros"},
		{"a word among numbers", "1|2|3|7b", "", KindText, `"1"|"2"|"3"|"7b"`, `3 of its 4 values are numbers, but "7b" is not`},
		{"the same, told", "1|2|3|7b", "number", KindNumber, `1|2|3|null`, `1 of its 4 values do not read as number, such as "7b"`},
		{"numbers that are names, told", "1|2|3", "text", KindText, `"1"|"2"|"3"`, ""},
		{"true and false", "True|FALSE|t|1", "", KindYesNo, `true|false|true|true`, ""},
		{"yes and no", "Yes|no|yes|yes|y", "", KindYesNo, `"yes"|"no"|"yes"|"yes"|"yes"`, `is read as "yes"`},
		{"yes and no, told", "1|0|1", "yes-no", KindYesNo, `true|false|true`, ""},
		{"one word in several spellings", "low|low|Low|LOW.|day", "", KindText, `"low"|"low"|"low"|"low"|"day"`, "--column x=text keeps them apart"},
		{"dates of ISO", "2025-03-04|2025-12-31", "", KindDate, `"2025-03-04"|"2025-12-31"`, ""},
		{"the year first", "2025/03/04|2025/12/31", "", KindDate, `"2025-03-04"|"2025-12-31"`, ""},
		{"with a time", "2025-03-04 17:30|2025-03-04T09:00", "", KindDate, `"2025-03-04 17:30:00"|"2025-03-04 09:00:00"`, ""},
		{"with a zone", "2025-03-04T17:30:00+02:00|2025-03-04T17:30:00Z", "", KindDate, `"2025-03-04 15:30:00+00"|"2025-03-04 17:30:00+00"`, "converted to UTC"},
		{"the day first", "31/01/2025|01/02/2025", "", KindDate, `"2025-01-31"|"2025-02-01"`, "begin with the day"},
		{"the month first", "1/31/2025|2/1/2025", "", KindDate, `"2025-01-31"|"2025-02-01"`, "begin with the month"},
		{"day or month first", "03/04/2025|05/04/2025", "", KindText, `"03/04/2025"|"05/04/2025"`, "say --column x=date:dmy or --column x=date:mdy"},
		{"the same, told", "03/04/2025|05/04/2025", "date:mdy", KindDate, `"2025-03-04"|"2025-05-04"`, ""},
		{"points between", "31.01.2025|1.2.2025", "", KindDate, `"2025-01-31"|"2025-02-01"`, "begin with the day"},
		{"names of months", "31 Jan 2025|1 February 2025", "", KindDate, `"2025-01-31"|"2025-02-01"`, ""},
		{"versions", "12.4.1|11.2.3|2.10.12", "", KindText, `"12.4.1"|"11.2.3"|"2.10.12"`, ""},
		{"times of day", "9:15|21:30|23:59:59", "", KindTime, `"09:15:00"|"21:30:00"|"23:59:59"`, ""},
		{"pictures", "0012.png|0013.png", "", KindText, `"0012.png"|"0013.png"`, ""},
		{"days of a spreadsheet, told", "45720|45721", "date", KindDate, `"2025-03-04"|"2025-03-05"`, ""},
	} {
		var told []string
		if c.told != "" {
			told = []string{"x=" + c.told}
		}

		f, err := r.read("a.txt", "row\tx\nr\t"+strings.ReplaceAll(c.values, "|", "\nr\t")+"\n", ReadOptions{Columns: told})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}

		got := strings.ReplaceAll(strings.ReplaceAll(r.rows(f, []OutputField{{Name: "x", Column: "X"}}), `{"x":`, ""), "}", "")
		if f.Columns[1].Kind != c.kind || strings.ReplaceAll(got, "\n", "|") != c.want {
			t.Errorf("%s: %s %s, want %s %s", c.name, f.Columns[1].Kind, strings.ReplaceAll(got, "\n", "|"), c.kind, c.want)
		}
		if notes := strings.Join(f.Notes(), "\n"); !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: says %q, want %q", c.name, notes, c.note)
		}
	}
}

// Numbers that say what others mean by a date or by a class are named, too.
func TestNumbersThatMeanOthers(t *testing.T) {
	r := newReader(t)
	f, err := r.read("a.csv", "recorded,class_id,speed\n45720,17,45720\n45721,3,45721\n", ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if notes := f.Notes(); len(notes) != 1 || !strings.Contains(notes[0], "--column recorded=date") || !f.Columns[1].classIDs || f.Columns[2].classIDs {
		t.Errorf("%q, %+v", notes, f.Columns)
	}
}

// A slip among many different numbers is missing; among a few it is a level like them.
func TestSlipsAmongNumbers(t *testing.T) {
	r := newReader(t)
	for different, want := range map[int]Kind{200: KindNumber, 9: KindText} {
		var text strings.Builder
		text.WriteString("x,row\nabout 3,r\n")
		for i := range 200 {
			fmt.Fprintf(&text, "%d,r\n", i%different)
		}

		f, err := r.read("a.csv", text.String(), ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if notes := strings.Join(f.Notes(), "\n"); f.Columns[0].Kind != want || !strings.Contains(notes, `200 of its 201 values are numbers,`) || !strings.Contains(notes, `"about 3"`) {
			t.Errorf("%d different numbers: %s, %q", different, f.Columns[0].Kind, notes)
		}
	}
}

// DuckDB has no column or field without a name, and no struct without fields.
func TestJSONKeysThatCannotBeNames(t *testing.T) {
	r := newReader(t)
	for row, want := range map[string]string{
		`{"":"x","light":"low"}`:                  `{"column 1":"x","light":"low"}`,
		`{"light":"low","":"x"}`:                  `{"column 2":"x","light":"low"}`,
		`{"light":"low","extra":{}}`:              `{"light":"low","extra":"{}"}`,
		`{"light":"low","extra":{"":1}}`:          `{"light":"low","extra":"{\"\":1}"}`,
		`{"light":"low","scores":{"a":1,"A":2}}`:  `{"light":"low","scores":"{\"a\":1,\"A\":2}"}`,
		`{"light":"low","boxes":[{"":1}],"b":[]}`: `{"light":"low"}`,
	} {
		f, err := r.read("a.ndjson", row+"\n"+row+"\n", ReadOptions{})
		if err != nil {
			t.Errorf("%s: %v", row, err)
			continue
		}
		if got := r.rows(f, nil); got != want+"\n"+want {
			t.Errorf("%s: %s, want %s", row, got, want)
		}
	}
}

// Python writes NaN into JSON, in rows and in whole tables.
func TestJSONWithNaN(t *testing.T) {
	r := newReader(t)
	for name, text := range map[string]string{
		"b.json":   `{"loss":[1.5,NaN,-Infinity,2.25],"at":["NaN and \"I","N","I","x"]}`,
		"a.json":   `{"loss":[1.5,NaN,Infinity,2.25],"at":["NaN and \"I","N","I","x"]}`,
		"a.ndjson": `{"loss":1.5,"at":"NaN and \"I"}` + "\n" + `{"loss":NaN,"at":"N"}` + "\n" + `{"loss":Infinity,"at":"I"}` + "\n" + `{"loss":2.25,"at":"x"}`,
	} {
		f, err := r.read(name, text, ReadOptions{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		want := `{"loss":1.5,"at":"NaN and \"I"}` + "\n" + `{"loss":null,"at":"N"}` + "\n" + `{"loss":null,"at":"I"}` + "\n" + `{"loss":2.25,"at":"x"}`
		if got := r.rows(f, nil); got != want {
			t.Errorf("%s: got\n%s", name, got)
		}
	}
}

// The error for an unreadable file names the cause and, where they exist, the line and the remedy.
func TestTableRefusals(t *testing.T) {
	r := newReader(t)
	for _, c := range []struct {
		file, text string
		how        ReadOptions
		want       string
	}{
		{"a.csv", "", ReadOptions{}, "the file is empty"},
		{"a.csv", "light,correct\nday,1\nlow,1,2\nday,0\n", ReadOptions{}, "line 3 has 3 values, and the header names 2 columns"},
		{"a.csv", "light,wide,correct\nday,1,1\nlow\nday,1,0\n", ReadOptions{}, "line 3 has 1 value"},
		{"a.csv", "light,correct\nday,1\n\"low,1\nday,0\n", ReadOptions{}, "line 3"},
		{"a.csv", "correct,light\n1,day\n1,\"low\nday\n", ReadOptions{}, "line 3 has an unterminated quote"},
		{"a.csv", "day,1.5,true\nlow,2.5,false\n", ReadOptions{}, "line 1 holds values"},
		{"a.xls", "\xd0\xcf\x11\xe0\xa1\xb1", ReadOptions{}, "save it as .xlsx"},
		{"a.pkl", "\x80\x04\x95", ReadOptions{}, "a Python pickle, which cannot be read as a table (write it as Parquet"},
		{"a.csv", "<!DOCTYPE html><html>", ReadOptions{}, "a web page"},
		{"a.parquet", "PAR1 and no more", ReadOptions{}, "cannot be read as Parquet"},
		{"a.arrow", "ARROW1 and no more", ReadOptions{}, "not an Arrow IPC file"},
		{"a.ndjson", "{\"light\": 1}\n{\"Light\": 2}\n", ReadOptions{}, "differ only in case"},
		{"a.json", `[[1, 2], [3, 4]]`, ReadOptions{}, "the rows are not JSON objects"},
		{"a.ndjson", "{\"a\": 1}\n{\"a\": 2,\n", ReadOptions{}, "cannot be read as JSON: Malformed JSON, at byte"},
		{"a.csv", "label,correct\ncaf\xe9,true\n", ReadOptions{}, `a.csv: line 2 is not UTF-8: save the file as UTF-8 (in Excel, as "CSV UTF-8"`},
		{"a.csv", "label,correct\n" + strings.Repeat("nut,true\n", 50_000) + "caf\xe9,true\n", ReadOptions{}, "a.csv: line 50002 is not UTF-8"},
		{"a.json", "{\"label\": \"caf\xe9\"}", ReadOptions{}, "a.json: line 1 is not UTF-8"},
		{"a.txt", utf16(t, unicode.BigEndian, unicode.IgnoreBOM, "a,b\n1,2\n"), ReadOptions{}, "a.txt: line 1 has a zero byte"},
		{"a", "\x00\x01\x02", ReadOptions{}, "neither text nor in a supported binary format"},
		{"a.csv", "light,correct\nday,1\n", ReadOptions{Columns: []string{"lihgt=text"}}, `--column: there is no column "lihgt" (did you mean "light"?`},
		{"a.csv", "light,correct\nday,1\n", ReadOptions{Columns: []string{"light=colour"}}, `"colour" is not a column kind (a kind is number`},
		{"a.csv", "light,correct\nday,1\n", ReadOptions{Columns: []string{"light"}}, "write NAME=KIND"},
		{"a.csv", "light,correct\nday,1\n", ReadOptions{Columns: []string{"light=number"}}, "no value of light reads as number"},
		{"a.csv", "at,correct\n03/04/2025,1\n", ReadOptions{Columns: []string{"at=date"}}, "say at=date:dmy or at=date:mdy"},
	} {
		f, err := r.read(c.file, c.text, c.how)
		if refusal, ok := errors.AsType[*loop.Error](err); !ok || !strings.Contains(refusal.Error(), c.want) || strings.Contains(refusal.Error(), "hone-rows") {
			t.Errorf("%q: %v (%+v), want %q", c.text, err, f, c.want)
		}
	}
}

// The one who asks decides what a value means: 007 is an example's name, 1 a level or
// a truth. What space init makes of a column, outcomes push accepts of it.
// An index that pandas wrote beside the rows is no column of theirs: first in text, and last in Parquet.
func TestIndexOfRows(t *testing.T) {
	r := newReader(t)
	for _, text := range []string{",light\n0,low\n1,day\n2,low\n", "light,__index_level_0__\nlow,1\nday,1\nlow,2\n"} {
		f, err := r.read("a.csv", text, ReadOptions{})
		if err != nil || len(f.Columns) != 1 || f.Columns[0].Name != "light" || len(f.LeftOut) != 1 {
			t.Errorf("%q: %v, %+v", text, err, f)
		}
	}
}

func TestMembers(t *testing.T) {
	r := newReader(t)
	f, err := r.read("a.csv", "image,moving,lens,at,wide,ok\n007,True,1.0,09:15,\"2,5\",yes\n008,False,2.0,10:59,\"3,25\",maybe\n009,,NA,,much,0\n", ReadOptions{Columns: []string{"wide=number"}})
	if err != nil {
		t.Fatal(err)
	}

	got := r.rows(f, []OutputField{
		{Name: "example", Column: "image", As: AsText},
		{Name: "correct", Column: "ok", As: AsBool},
		{Parent: "scenario", Name: "moving", Column: "moving", As: AsLevel, Levels: []string{"no", "yes"}},
		{Parent: "scenario", Name: "lens", Column: "lens", As: AsLevel, Levels: []string{"1", "2"}},
		{Parent: "scenario", Name: "at", Column: "at", As: AsLevel, Levels: []string{"09:00", "10:00"}},
		{Parent: "scenario", Name: "wide", Column: "wide", As: AsNumber},
	})

	want := `{"example":"007","correct":true,"scenario":{"moving":"yes","lens":"1","at":"09:00","wide":2.5}}
{"example":"008","correct":"maybe","scenario":{"moving":"no","lens":"2","at":"10:00","wide":3.25}}
{"example":"009","correct":false,"scenario":{"moving":null,"lens":null,"at":null,"wide":"much"}}`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// A path is the file of that name, whatever is in it; only else is it a pattern. Of
// several files the columns are joined by name.
func TestTablePaths(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{"run[1].csv": "a\nhere\n", "run1.csv": "a\nbeside\n", "light=night/a.csv": "a\nx\n", "m/1.csv": "a,b\n1,x\n", "m/2.csv": "c,A\nz,2\n"}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	r := newReader(t)
	for path, want := range map[string]string{
		"run[1].csv":        `{"a":"here"}`,
		"run[1]*":           `{"a":"beside"}`,
		"light=night/a.csv": `{"a":"x"}`,
		"m/*.csv":           `{"a":1,"b":"x","c":null}` + "\n" + `{"a":2,"b":null,"c":"z"}`,
	} {
		r.n++
		f, err := r.store.read(t.Context(), fmt.Sprintf("t%d", r.n), filepath.Join(dir, path), ReadOptions{})
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		if got := r.rows(f, nil); got != want {
			t.Errorf("%s: got %s", path, got)
		}
	}

	for _, path := range []string{"none.csv", "none*.csv"} {
		if _, err := r.store.read(t.Context(), "none", filepath.Join(dir, path), ReadOptions{}); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// A column is known by the name that a person gives it, also where it says what is missing.
func TestRename(t *testing.T) {
	r := newReader(t)
	text := "SNR (dB);light\n3,5;n/a\n4;low\n"
	f, err := r.read("a.csv", text, ReadOptions{Rename: []string{"SNR (dB)=snr", "Light=lamp"}})
	if err != nil || !slices.Equal(f.names(), []string{"snr", "lamp"}) || f.Columns[0].Kind != KindNumber || len(f.markerCounts["lamp"]) != 1 {
		t.Errorf("%v: %+v", err, f)
	}

	for pair, want := range map[string]string{"snr": "not OLD=NEW", "SNR (dB)=": "not OLD=NEW", "snr (db)=light": `there is a column "light" already`, "ligth=x": `did you mean "light"?`} {
		if _, err := r.read("a.csv", text, ReadOptions{Rename: []string{pair}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", pair, err, want)
		}
	}
}

func TestMissingTemporaryDirectoryIsAnError(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "absent"))
	if _, err := OpenTableFile(t.Context(), "rows.csv", ReadOptions{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want an error that the directory does not exist", err)
	}
}
