package ingest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

// The limit is of each row, not of all together; a decoder reads no further than the first that exceeds it.
func TestRowLimit(t *testing.T) {
	name := strings.Repeat("e", 1000)
	for kind, c := range map[string]struct {
		decode          decodeFunc
		head, row, tail string
	}{
		"CSV":    {decodeCSV, "example,correct\n", name + ",true\n", `"`},
		"JSON":   {decodeList, "[", `{"example":"` + name + `","correct":true},`, `{"example":"`},
		"NDJSON": {decodeNDJSON, "", `{"example":"` + name + `","correct":true}` + "\n", `{"example":"`},
	} {
		body := strings.NewReader(c.head + strings.Repeat(c.row, 2000) + c.tail + strings.Repeat("x", 3*maxLine))
		b := newBuilder(testSpace(), nil, &validationErrors{limit: 20}, 10_000)
		if err := c.decode(body, b); err == nil || !strings.Contains(err.Error(), "more than 1048576 bytes") || len(b.outcomes) != 2000 || body.Len() < maxLine {
			t.Errorf("%s: %v, after %d rows and with %d bytes unread", kind, err, len(b.outcomes), body.Len())
		}
	}
}

// Memory that a decoder needs beyond the bytes that it reads is charged to the post.
func TestDecodersAreCharged(t *testing.T) {
	const size = 1 << 19
	footer := append(binary.LittleEndian.AppendUint32(make([]byte, size), size), "PAR1"...)
	for name, c := range map[string]struct {
		decode decodeFunc
		body   []byte
		least  int64
	}{
		"cells of CSV":      {decodeCSV, bytes.Repeat([]byte(","), size), 40 * size},
		"a copy of Parquet": {decodeParquet, make([]byte, size), size},
		"a Parquet footer":  {decodeParquet, footer, 40 * size},
	} {
		b, charged := newBuilder(testSpace(), nil, &validationErrors{limit: 20}, 10), int64(0)
		b.charge = func(n int64) error { charged += n; return nil }
		if err := c.decode(bytes.NewReader(c.body), b); err == nil || charged < c.least {
			t.Errorf("%s: %v, %d bytes charged, want at least %d", name, err, charged, c.least)
		}
	}
}

// Mistakes that are not listed are counted, and get no message: suggesting a name is costly.
func TestUnlistedMistakesAreCheap(t *testing.T) {
	const n = 5000
	for name, c := range map[string]struct {
		decode decodeFunc
		body   string
	}{
		"columns": {decodeCSV, "example,correct" + strings.Repeat(",lite", n) + "\n"},
		"levels":  {decodeNDJSON, strings.Repeat(`{"example":"e","correct":true,"light":"lo"}`+"\n", n)},
		"members": {decodeNDJSON, `{"example":"e","correct":true` + strings.Repeat(`,"lite":1`, n) + "}"},
		"factors": {decodeNDJSON, `{"example":"e","correct":true,"scenario":{` + strings.Repeat(`"lite":1,`, n) + `"light":"low"}}`},
	} {
		var detail string
		allocations := testing.AllocsPerRun(1, func() {
			_, wrong, _ := decode(c.decode, []byte(c.body))
			detail = wrong.problem().Detail
		})
		if allocations > 3*n || !strings.Contains(detail, fmt.Sprint(n, " mistakes")) {
			t.Errorf("%s: %v allocations: %s", name, allocations, detail)
		}
	}
}
